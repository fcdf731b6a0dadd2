import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";

import { sleep } from "./wait.mjs";

const REST = { data: "*", read: ["eventual"] };
const SOON = { within: 20 };

function make(context) {
  const doc = createDoc({ schema: { notes: t.orSet() }, documentId: "policy" });
  context.after(() => doc.dispose());
  return doc;
}

test("rules that can't be kept are refused, with their number", (context) => {
  const doc = make(context);
  const flaws = [
    [{ data: "a*b" }, /rule 1: data/],
    [{ data: "" }, /rule 1: data/],
    [{ data: "*" }, /rule 2: rule 1 comes first/],
    [{ cut_off: "refuse" }, /cut_off is unknown/],
    [{ write: 0 }, /write/],
    [{ read: [] }, /1 to 8/],
    ...["bounded", null, { bounded: -1 }].map((level) => [{ read: [level] }, /level is unknown/]),
    [{ floor: "session" }, /floor/],
    [{ read: [{ bounded: 9 }, { bounded: 5 }] }, /must be weaker/],
    [{ read: ["quorum", "linearizable"] }, /must be weaker/],
    [{ read: ["stable"], cutOff: "answer" }, /cutOff "answer" needs/],
    [{ write: "commit", cutOff: "answer" }, /cutOff "answer" needs/],
    [{ read: ["linearizable"], write: "commit", user: "clerk" }, /rule 1: .* rule 2 writes without commits/],
    [{ adapt: { above: 1, below: 0, dwell: 1 } }, /adapt/],
    [{ sla: { within: 1, percent: 101 } }, /sla/],
  ];
  for (const [rule, message] of flaws) assert.throws(() => doc.policy([{ ...REST, data: "a", ...rule }, REST]), { code: "BAD_VALUE", message });
  for (const rules of [undefined, [], [null], [{ ...REST, only: "reads" }]]) assert.throws(() => doc.policy(rules), { code: "BAD_VALUE" });
  assert.throws(() => doc.policy([REST]).of("a", { session: make(context).session() }), { code: "BAD_VALUE" });
});

test("the first rule decides whether a call waits for its session", async (context) => {
  const [doc, elsewhere] = [make(context), make(context)];
  const before = elsewhere.session();
  await before.edit(() => elsewhere.root.notes.add("unsent"), SOON);
  const session = doc.session(await before.token());
  const policies = doc.policy([{ data: "cart.*", user: "buyer", read: ["session"] }, { ...REST, data: "safe", write: "all" }, REST]);
  const [strict, lax] = [policies.of("cart.1", { user: "buyer", session }), policies.of("cart.1", { session })];
  assert.deepEqual((await lax.read(SOON, () => {})).achieved, ["eventual"]);
  await lax.write(() => doc.root.notes.add("a"), SOON);
  await assert.rejects(strict.read(SOON, () => {}), { code: "NOT_YET" });
  await assert.rejects(strict.write(assert.fail, SOON), { code: "NOT_YET" });
  await assert.rejects(policies.of("safe").write(assert.fail, SOON), { code: "UNAVAILABLE" });
});

test("under load reads step down, once in each dwell", async (context) => {
  const rule = (data, dwell) => ({ data, read: ["stable", "session", "eventual"], floor: "eventual", adapt: { above: 0.8, below: 0.5, dwell } });
  const policies = make(context).policy([rule("slow", 3_600_000), rule("*", 1)]);
  for (const [load, level] of [[0.9, "session"], [0.6, "session"], [1, "eventual"], [1, "eventual"], [NaN, "eventual"], [0, "session"]]) {
    policies.noteLoad(load);
    assert.deepEqual(policies.report().map((one) => one.level), ["session", level]);
    await sleep(3);
  }
  await policies.of("slow").read(SOON, () => {});
  assert.equal(policies.report()[0].weaker, 1);
});
