// Pages of the last release, which write no marks on keys, and of today edit one map. `RELEASE_CHECKOUT` is a checkout in which
// that release's package is built.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { chance } from "../chance.mjs";
import { sleep } from "../help.mjs";
import { forSeeds } from "../plain/data.mjs";
import { loadCheckout, meet } from "../releases/checkout.mjs";

const { RELEASE, RELEASE_CHECKOUT } = process.env;
assert.ok(RELEASE && RELEASE_CHECKOUT, "set RELEASE and RELEASE_CHECKOUT");
const old = await loadCheckout(RELEASE_CHECKOUT);
const today = await loadCheckout(join(import.meta.dirname, "../../../.."));

/** For each kind of value: its type, and how a word is added to it. */
const VALUES = {
  struct: [(t) => t.struct({ words: t.orSet() }), (card, word) => card.words.add(word)],
  text: [(t) => t.text(), (note, word) => note.insert(0, word)],
  list: [(t) => t.wholeList(t.lwwRegister()), (list, word) => list.push(word)],
  map: [(t) => t.map(t.ewFlag()), (flags, word) => flags.get(word).enable()],
  lwwMap: [(t) => t.lwwMap(), (values, word) => values.set(word, 1)],
  json: [(t) => t.json(), (settings, word) => settings.setIn([word], 1)],
  tree: [(t) => t.tree(t.lwwRegister()), (tree, word) => tree.create("root", word)],
};

const wordsIn = (data) => JSON.stringify(data ?? null).match(/<\d+>/g) ?? [];

for (const [kind, [typeOf, add]] of Object.entries(VALUES)) {
  const open = ({ createDoc, t }) => createDoc({ schema: { all: t.map(typeOf(t)) }, documentId: "d" });

  test(`with ${RELEASE}, each word in a ${kind} under a key shows once, was removed by somebody who saw it, or is reported`, async () => {
    let reportedWords = 0;
    await forSeeds(60, async (_, seed) => {
      const below = chance(seed);
      const docs = [open(old), open(today), open(today)];
      const words = [];
      const removed = new Set();
      const reported = new Set();
      for (const doc of docs) doc.onConflict(({ path, written }) => wordsIn([path, written]).forEach((word) => reported.add(word)));

      for (let step = 0; step < 40; step++) {
        const doc = docs[below(docs.length)];
        const key = "abc"[below(3)];
        const action = ["add", "add", "add", "remove", "meet", "meet"][below(6)];
        if (action === "add") {
          words.push(`<${step}>`);
          add(doc.root.all.get(key), `<${step}>`);
        } else if (action === "remove") {
          for (const word of wordsIn(doc.snapshot().all[key])) removed.add(word);
          doc.root.all.delete(key);
        } else {
          meet(doc, docs[below(docs.length)]);
          await sleep(0);
        }
      }
      for (const doc of [...docs, ...docs]) meet(docs[1], doc);
      await sleep(0);

      assert.deepEqual(docs[1].snapshot(), docs[2].snapshot());
      const shown = wordsIn(docs[1].snapshot());
      assert.equal(new Set(shown).size, shown.length);
      assert.ok(new Set(shown).isSubsetOf(new Set(wordsIn(docs[0].snapshot()))), `${RELEASE} lacks a word`);
      for (const word of words.filter((word) => !shown.includes(word) && !removed.has(word))) {
        assert.ok(reported.has(word), `${word} is lost without a report`);
        reportedWords++;
      }
      for (const doc of docs) doc.dispose();
    });
    assert.ok(reportedWords > 0);
  });

  test(`a ${kind} that ${RELEASE} has put under a key shows, and outlasts the edits of other keys`, () => {
    const [ofOld, ofToday] = [open(old), open(today)];
    add(ofToday.root.all.get("new"), "<1>");
    add(ofOld.root.all.get("old"), "<2>");
    meet(ofOld, ofToday);
    add(ofToday.root.all.get("other"), "<3>");
    ofToday.root.all.delete("new");
    meet(ofOld, ofToday);
    for (const doc of [ofOld, ofToday]) assert.deepEqual(wordsIn(doc.snapshot()), ["<2>", "<3>"]);
  });
}
