// The cache follows a key by a short path. It must come to the moment that the general one comes to.
import assert from "node:assert/strict";
import { test } from "node:test";

import { Cache } from "../dist/fields/rich/cache.js";
import { Keys } from "../dist/fields/rich/keys.js";
import { author } from "./rich/author.mjs";
import { eachSeed, holding, replica } from "./rich/editor.mjs";

const ran = { inserted: 0, removed: 0, declined: 0 };
let isGeneral = false;
const { follow } = Keys.prototype;
Keys.prototype.follow = function (...args) {
  if (isGeneral) return undefined;
  const moment = follow.apply(this, args);
  ran[!moment ? "declined" : moment.key.removed > 0 ? "removed" : "inserted"]++;
  return moment;
};

/** A moment as plain data. A list of ids may be cut at any place, so it is spelled out. */
function spelled({ attrs, lines, starts, sizes, blocks, holders }) {
  const lineOf = ({ id, attrs, text, runs, spans, block }) => ({
    id,
    attrs,
    text,
    block,
    runs: runs.map((run) => [run.text, run.marks, run.embed]),
    ids: spans.flatMap(([first, length]) => Array.from({ length }, (_, nth) => first + nth)),
  });
  return { attrs, starts, sizes, blocks, lines: lines.map(lineOf), holders: holders.map(({ id }) => id) };
}

/** Mostly a key. The other edits look like one in some way. */
function edit({ int, pick }, body, caret) {
  const text = `${body}`;
  const whole = (offset) => Math.min(offset + Number(/[\udc00-\udfff]/.test(text.charAt(offset))), text.length);
  const from = whole(int(2) ? Math.max(0, caret - int(2)) : int(text.length + 1));
  const to = whole(from + pick([1, 1, 1, 2, 5]));
  const typed = pick(["a", "b", "é", "word", "a", "\n", "\r", "\u2028", "\ufffc", "🌍"]);
  const [key, value] = pick([["strong", true], ["link", { href: "/a" }], ["comment:1", { id: int(2) }]]);
  const typing = () => body.insert(from, typed);
  const deleting = () => body.delete(from, to - from);
  pick([
    ...Array(4).fill(typing),
    ...Array(2).fill(deleting),
    () => body.insert(from, typed, { [key]: value }),
    () => body.splice(from, to - from, typed),
    () => body.mark(from, to, key, value),
    () => body.unmark(from, to, key),
    () => body.setBlock(from, { level: int(3) }),
  ])();
  return from + Math.max(0, body.length - text.length);
}

test("the short path of a key gives the moment of the general one", async (context) => {
  await eachSeed(90, (seed) => {
    const dice = author(seed);
    const here = holding(1, dice.write());
    const there = replica(2, here);
    const { body } = here.root;
    const general = new Cache(body.stored);
    const sent = [];
    let caret = 0;
    there.onDelta((delta) => sent.push(delta));

    for (let turn = 0; turn < 120; turn++) {
      // Deltas may be late, and in any order.
      if (sent.length > 0 && dice.int(4) > 0) here.merge(sent.splice(dice.int(sent.length), 1)[0]);
      else if (dice.int(8) === 0) there.merge(here.encode());
      else caret = edit(dice, dice.pick([here, there]).root.body, caret);

      isGeneral = true;
      const wanted = spelled(general.now());
      isGeneral = false;
      assert.deepEqual(spelled(body.cache.now()), wanted, `turn ${turn}`);
    }
    for (const doc of [here, there]) doc.dispose();
  });
  context.diagnostic(JSON.stringify(ran));
  for (const [name, count] of Object.entries(ran)) assert.ok(count >= 40, `${name} ran ${count} times`);
});
