// Text: positions as in JavaScript, what two people typed at the same time, and what editors are told.
import assert from "node:assert/strict";
import { test } from "node:test";

import { connect, createDoc, t } from "crdt-wasm";
import { portPair } from "crdt-wasm/testing";
import { SEED } from "./chance.mjs";
import { compose } from "../dist/fields/splice.js";
import { hex, meet, until } from "./help.mjs";

const schema = { body: t.text(), notes: t.map(t.struct({ text: t.text() })), pages: t.map(t.text()) };
const make = (options = {}) => createDoc({ schema, documentId: "a text", ...options });

/** A string that is edited as an editor would do it. */
function follow(splices, text) {
  let [at, result] = [0, ""];
  for (const { retain = 0, insert = "", delete: gone = 0 } of splices) {
    result += text.slice(at, at + retain) + insert;
    at += retain + gone;
  }
  return result + text.slice(at);
}

test("a text is edited and read at the positions of a string", () => {
  const { root, snapshot } = make();
  const { body } = root;
  assert.deepEqual([`${body}`, body.length, snapshot().body], ["", 0, ""]);
  body.insert(0, "Hi 😀!");
  body.delete(5, 1);
  body.splice(0, 2, "Hello");
  assert.deepEqual([body.toString(), body.length, body.slice(6), body.slice(-2), snapshot().body], ["Hello 😀", 8, "😀", "😀", "Hello 😀"]);
  body.apply([{ retain: 5 }, { insert: "," }, { retain: 1 }, { delete: 2 }, { insert: "you" }]);
  assert.equal(body.snapshot(), "Hello, you");
  body.clear();
  assert.equal(body.length, 0);
});

test("a wrong position is refused with a reason, and nothing of the call is done", () => {
  const doc = make();
  const { body } = doc.root;
  body.insert(0, "a😀b");
  const before = hex(doc.encode());
  const refuses = (use, code, message) => assert.throws(use, (error) => error.code === code && message.test(error.message), String(use));
  refuses(() => body.insert(5, "x"), "OUT_OF_RANGE", /position 5 .* length is 4$/);
  refuses(() => body.delete(1, 9), "OUT_OF_RANGE", /position 10 /);
  refuses(() => body.insert(2, "x"), "OUT_OF_RANGE", /middle of a character/);
  refuses(() => body.delete(0, 2), "OUT_OF_RANGE", /middle of a character/);
  refuses(() => body.apply([{ insert: "new" }, { retain: 9 }, { delete: 1 }]), "OUT_OF_RANGE", /position 13 .* length is 7$/);
  for (const at of [-1, 1.5, NaN, undefined, "1"]) refuses(() => body.insert(at, "x"), "OUT_OF_RANGE", /integer of 0 or more as the position/);
  refuses(() => body.insert(0, "\ud83d"), "BAD_VALUE", /surrogate/);
  refuses(() => body.insert(0, 7), "BAD_VALUE", /not number/);
  refuses(() => body.apply([{ insert: { image: "x" } }]), "BAD_VALUE", /not object/);
  assert.equal(hex(doc.encode()), before);
  doc.dispose();
  refuses(() => body.insert(0, "x"), "DISPOSED", /disposed/);
});

test("what two people type at the same time stays together, and removals take what was seen", () => {
  const [a, b] = [make(), make()];
  a.root.body.insert(0, "Buy milk.");
  meet(a, b);
  a.root.body.delete(4, 4);
  for (const [at, letter] of [..."oat "].entries()) b.root.body.insert(4 + at, letter);
  meet(a, b);
  assert.deepEqual([`${a.root.body}`, `${b.root.body}`], ["Buy oat .", "Buy oat ."]);
  for (const [doc, word] of [[a, "left"], [b, "right"]]) for (const [at, letter] of [...word].entries()) doc.root.body.insert(at, letter);
  meet(a, b);
  assert.match(`${a.root.body}`, /^(leftright|rightleft)Buy/);
  assert.equal(hex(a.encode()), hex(b.encode()));
});

test("an editor that follows the splices shows the text, whoever edits, and however many edits are one", () => {
  let seed = 7 + SEED;
  const below = (bound) => (seed = (seed * 48_271) % 2_147_483_647) % bound;
  const docs = [make(), make()];
  const shown = ["", ""];
  let remote = 0;
  docs.forEach(({ root }, at) => {
    root.body.onSplice((splices, { local, origin }) => {
      assert.ok(splices.length > 0 && !splices.at(-1).retain, JSON.stringify(splices));
      assert.equal(origin, local ? "me" : "wire");
      remote += local ? 0 : 1;
      shown[at] = follow(splices, shown[at]);
    });
  });
  for (let round = 0; round < 400; round++) {
    const at = below(2);
    const { body } = docs[at].root;
    docs[at].edit(() => {
      for (let edits = below(5); edits >= 0; edits--) {
        const letters = [...body.toString()];
        const from = below(letters.length + 1);
        const length = (part) => part.join("").length;
        const gone = letters.slice(from, from + below(4));
        body.splice(length(letters.slice(0, from)), length(gone), ["", "x", "wort", "😀", "é!"][below(5)]);
      }
    }, { origin: "me" });
    assert.equal(shown[at], body.toString());
    if (below(6) > 0 && round < 399) continue;
    const [ofA, ofB] = docs.map((doc) => doc.encode());
    docs[0].merge(ofB, { origin: "wire" });
    docs[1].merge(ofA, { origin: "wire" });
    assert.deepEqual(shown, docs.map(({ root }) => root.body.toString()));
  }
  assert.equal(shown[0], shown[1]);
  assert.ok(remote > 50 && shown[0].length > 100);
});

test("splices are said in one way, and nothing is said of what came and went", () => {
  const doc = make();
  const { body } = doc.root;
  const told = [];
  const end = body.onSplice((splices) => told.push(splices));
  body.insert(0, "abcdef");
  body.splice(3, 2, "x");
  doc.edit(() => {
    body.insert(6 - 1, "!");
    body.delete(0, 1);
    body.insert(0, "now");
    body.delete(0, 3);
  });
  assert.deepEqual(told, [[{ insert: "abcdef" }], [{ retain: 3 }, { insert: "x" }, { delete: 2 }], [{ delete: 1 }, { retain: 4 }, { insert: "!" }]]);
  end();
  body.clear();
  assert.equal(told.length, 3);
});

test("a text under a key is told as empty when the key is removed, here or elsewhere, and may come again", () => {
  const [a, b] = [make(), make()];
  const shown = { a: "", b: "", page: "" };
  const listen = (name, text) => text.onSplice((splices) => (shown[name] = follow(splices, shown[name])));
  listen("a", a.root.notes.get("n").text);
  listen("b", b.root.notes.get("n").text);
  listen("page", b.root.pages.get("n"));
  const changes = [];
  b.onChange((batch) => changes.push(...batch.changes));
  a.root.notes.get("n").text.insert(0, "first");
  a.root.pages.get("n").insert(0, "page");
  meet(a, b);
  assert.deepEqual(shown, { a: "first", b: "first", page: "page" });
  assert.deepEqual(changes.find(({ path }) => path[0] === "notes" && path.length > 1), { path: ["notes", "n", "text"], kind: "text", splices: [{ insert: "first" }] });
  a.root.pages.delete("n");
  a.edit(() => {
    a.root.notes.delete("n");
    a.root.notes.get("n").text.insert(0, "second");
  });
  assert.equal(shown.a, "second");
  meet(a, b);
  assert.deepEqual(shown, { a: "second", b: "second", page: "" });
  assert.deepEqual(b.snapshot(), { body: "", notes: { n: { text: "second" } }, pages: {} });
});

test("who begins to listen while others are told hears only what comes after", () => {
  const doc = make();
  const { body } = doc.root;
  const shown = [];
  doc.root.body.subscribe(() => {
    if (shown.length > 1) return;
    const at = shown.push(body.toString()) - 1;
    body.onSplice((splices) => (shown[at] = follow(splices, shown[at])));
    body.insert(0, `${at}`);
  });
  body.insert(0, "x");
  body.insert(0, "y");
  assert.deepEqual([...shown, `${body}`], ["y10x", "y10x", "y10x"]);
});

test("a paste that is longer than any value, and than a message, arrives", async () => {
  const [a, b] = [make(), make()];
  const [left, right] = portPair();
  connect(a, left);
  connect(b, right);
  const long = "0123456789é".repeat(150_000);
  a.root.body.insert(0, long);
  await until(() => b.root.body.length === long.length);
  assert.ok(b.root.body.toString() === long);
  a.dispose();
  b.dispose();
});

test("an anchor stays in its place on every replica, also where its character is gone", () => {
  const [a, b] = [make(), make()];
  const { body } = a.root;
  const ends = [body.anchor(0, "before"), body.anchor(0, "after")];
  body.insert(0, "😀ab");
  const anchors = [...ends, body.anchor(3, "before"), body.anchor(3, "after")];
  const places = () => anchors.map((anchor) => b.root.body.resolve(anchor));
  assert.deepEqual(places(), [0, 0, 0, 0], "before the text has come");
  meet(a, b);
  b.root.body.insert(3, "😀");
  assert.deepEqual(places(), [0, 6, 3, 5]);
  b.root.body.delete(2, 4);
  assert.deepEqual(places(), [0, 2, 2, 2]);

  for (const at of [-1, 0.5, 1, 5, NaN, 2 ** 32]) assert.throws(() => body.anchor(at, "after"), { code: "OUT_OF_RANGE" }, `${at}`);
  assert.throws(() => body.anchor(0, "left"), { code: "BAD_VALUE" });
  for (const bytes of ["x", null, anchors[2].slice(0, -1)]) assert.throws(() => body.resolve(bytes), { code: "BAD_BYTES" });
});

test("a text that somebody listens to is copied out of the document once, and patched from then on", async (context) => {
  const [a, b] = [make(), make()];
  const [here, there] = portPair();
  const links = [connect(a, here), connect(b, there)];
  let shown = "";
  a.root.body.subscribe(() => (shown = a.root.body.toString()));
  b.root.body.insert(0, "é".repeat(5_000));
  await until(() => shown.length === 5_000 && a.status.snapshot().link === "synced");
  a.root.body.insert(0, "<");
  const { mock } = context.mock.method(TextDecoder.prototype, "decode");
  for (let round = 1; round <= 10; round++) {
    a.root.body.insert(1, "a");
    b.root.body.insert(b.root.body.length, "b");
    await until(() => shown.length === 5_001 + 2 * round);
  }
  assert.equal(shown, `<${"a".repeat(10)}${"é".repeat(5_000)}${"b".repeat(10)}`);
  assert.equal(mock.calls.filter(({ result }) => result.length >= 5_000).length, 0);
  for (const link of links) link.close();
});

test("the patched text is right while listeners edit, come and go, and many changes arrive at once", async () => {
  let seed = 11 + SEED;
  const below = (bound) => (seed = (seed * 48_271) % 2_147_483_647) % bound;
  const [a, b] = [make(), make()];
  const { body } = a.root;
  // Each edit keeps the length, so that a wrong patch is not noticed by its length.
  const replace = (text) => text.splice(below(text.length), 1, "abcdefghij"[below(10)]);
  body.insert(0, "x".repeat(30));
  meet(a, b);
  const [here, there] = portPair();
  const links = [connect(a, here), connect(b, there)];
  const listen = () => body.onSplice((_, { local }) => (local || below(2) ? body.toString() : replace(body)));
  let end = listen();
  for (let round = 0; round < 300; round++) {
    if (below(10) === 0) {
      end();
      replace(body);
      end = listen();
    }
    for (let edits = below(4); edits > 0; edits--) {
      replace(below(3) ? b.root.body : body);
      if (below(2)) b.encode();
    }
    await new Promise((resolve) => setTimeout(resolve, below(3)));
    assert.equal(body.toString(), make({ initial: a.encode() }).root.body.toString(), `round ${round}`);
  }
  for (const link of links) link.close();
});

test("all records of one frame reach an editor, in one list of splices", async () => {
  const [a, b] = [make(), make()];
  a.root.body.insert(0, "abcde");
  meet(a, b);
  const deltas = [];
  a.onDelta((delta) => deltas.push(delta));
  a.root.body.splice(0, 1, "X");
  a.root.body.splice(4, 1, "YZ");
  a.root.body.delete(5, 1);
  await until(() => deltas.length === 3);
  const told = [];
  b.root.body.onSplice((splices) => told.push(splices));
  assert.equal(b.root.body.toString(), "abcde");
  // The later ones wait for the first, and take effect together with it.
  for (const delta of deltas.reverse()) b.merge(delta);
  assert.deepEqual(told, [[{ insert: "X" }, { delete: 1 }, { retain: 3 }, { insert: "Y" }, { delete: 1 }]]);
  assert.equal(b.root.body.toString(), "XbcdY");
});

test("an editor follows any number of records that take effect at once", async () => {
  let seed = 3 + SEED;
  const below = (bound) => (seed = (seed * 48_271) % 2_147_483_647) % bound;
  const [a, b] = [make(), make()];
  const deltas = [];
  a.onDelta((delta) => deltas.push(delta));
  let shown = "";
  b.root.body.onSplice((splices) => (shown = follow(splices, shown)));
  const { body } = a.root;
  for (let round = 0; round < 200; round++) {
    for (let edits = below(8); edits >= 0; edits--) {
      const at = below(body.length + 1);
      body.splice(at, below(Math.min(4, body.length - at) + 1), "words".slice(below(6)));
    }
    await new Promise(setImmediate);
    for (const delta of deltas.splice(0).reverse()) b.merge(delta);
    assert.deepEqual([shown, b.root.body.toString()], [body.toString(), body.toString()], `round ${round}`);
  }
});

test("a listener that merges more, and then reads or edits, gets the text that the document has", () => {
  for (const [then, expected] of [[(body) => body.toString(), "bcdeY"], [(body) => body.splice(1, 1, "?"), "b?deY"]]) {
    const [a, b] = [make(), make()];
    const { body } = b.root;
    a.root.body.insert(0, "abcde");
    meet(a, b);
    a.root.body.splice(0, 1, "X");
    const first = a.encode();
    a.root.body.apply([{ delete: 1 }, { retain: 4 }, { insert: "Y" }]);
    const answers = [];
    let shown = "abcde";
    body.onSplice((splices) => (shown = follow(splices, shown)));
    body.subscribe(() => {
      if (answers.push(undefined) > 1) return;
      b.merge(a.encode());
      answers[0] = then(body);
    });
    assert.equal(body.toString(), "abcde");
    b.merge(first);
    assert.deepEqual([answers[0] ?? expected, body.toString(), shown], [expected, expected, expected]);
  }
});

test("twenty thousand changes at scattered places become one list of splices", () => {
  let seed = 5 + SEED;
  const below = (bound) => (seed = (seed * 48_271) % 2_147_483_647) % bound;
  const text = "abcdefghij".repeat(20_000);
  const changes = Array.from({ length: 20_000 }, () => [{ retain: 1 + below(text.length - 1) }, { insert: "?" }, { delete: 1 }]);
  const letters = [...text];
  for (const [{ retain }] of changes) letters[retain] = "?";
  const before = process.cpuUsage();
  const splices = compose(changes);
  assert.ok(process.cpuUsage(before).user < 5e6, "it may not cost the square of their number");
  assert.equal(follow(splices, text), letters.join(""));
});

test("a text hears nothing of the texts in a list that another program keeps under its name", () => {
  const [mine, theirs] = [make(), make({ schema: { body: t.list(t.text()) } })];
  mine.root.body.insert(0, "mine");
  let shown = "mine";
  mine.root.body.onSplice((splices) => (shown = follow(splices, shown)));
  theirs.root.body.push().insert(0, "theirs");
  mine.merge(theirs.encode());
  assert.deepEqual([shown, mine.root.body.toString()], ["mine", "mine"]);
});
