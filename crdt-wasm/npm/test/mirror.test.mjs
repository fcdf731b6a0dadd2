// What all editor bindings share, with an editor that is a string and lags behind at will.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";

import { AS_LINE_FEEDS, AS_THEY_ARE, HIDDEN } from "../dist/editors/breaks.js";
import { Mirror } from "../dist/editors/mirror.js";
import { inverse, rebase } from "../dist/editors/pieces.js";
import { spliced } from "../dist/fields/splice.js";
import { chance } from "./chance.mjs";

/** Replaces up to three places of a text by some of these words. */
function anyEdit(text, words, below) {
  const left = Array.from(text);
  const take = (count) => left.splice(0, count).join("").length;
  const piece = () => [{ retain: take(below(left.length + 1)) }, { insert: words[below(words.length)] }, { delete: take(below(4)) }];
  return Array.from({ length: 1 + below(3) }, piece).flat();
}

const count = (text, letter) => text.split(letter).length - 1;

test("two changes give the same text in either order, with all that each inserts", () => {
  const [below, text] = [chance(1), "0123456789"];
  for (let round = 0; round < 1_000; round++) {
    const [ours, theirs] = ["a", "b"].map((letter) => anyEdit(text, ["", letter], below));
    const [oursLater, theirsLater] = rebase(ours, theirs);
    const [a, b] = [spliced(text, ours), spliced(text, theirs)];
    const both = spliced(a, theirsLater);
    assert.deepEqual([both, count(both, "a"), count(both, "b")], [spliced(b, oursLater), count(a, "a"), count(b, "b")]);
  }
});

for (const [name, breaks] of Object.entries({ AS_THEY_ARE, AS_LINE_FEEDS, HIDDEN })) {
  test(`${name}: an editor that lags and undoes ends at the text, and deletes nothing that it has not shown`, () => {
    for (let seed = 1; seed <= 12; seed++) {
      const doc = createDoc({ schema: { body: t.text() } });
      const [{ body }, below] = [doc.root, chance(seed)];
      const mirror = new Mirror(body, breaks, "editor", () => {});
      let [shown, past] = ["", []];
      mirror.reset(shown);
      // A listener that answers edits, also between the parts of an undo.
      body.onSplice(() => below(10) === 0 && body.insert(0, "L"));
      const edit = (splices, isUndo) => {
        const [before, had] = [shown, count(`${body}`, "T")];
        if (!isUndo) past.push(inverse(splices, (from, to) => before.slice(from, to)));
        shown = spliced(shown, splices);
        mirror.share(splices, isUndo);
        if (!isUndo) assert.ok(had - count(`${body}`, "T") <= count(before, "T") - count(shown, "T"), `seed ${seed}`);
      };
      const moves = [
        () => edit(anyEdit(shown, ["", "a", "aba", "😀", "😁", breaks.shown("\n")], below), false),
        () => past.length > 0 && edit(past.pop(), true),
        () => body.apply(anyEdit(`${body}`, ["", "T", "aT", "\r", "\n", "T\r\nT"], below)),
        () => {
          const offer = mirror.offer();
          if (offer?.accept()) [shown, past] = [spliced(shown, offer.splices), []];
          assert.equal(shown, breaks.shown(`${body}`), `seed ${seed}`);
        },
      ];
      for (let step = 0; step < 100; step++) {
        moves[[0, 0, 0, 1, 1, 2, 3, 3][below(8)]]();
        assert.equal(mirror.shown, shown, `seed ${seed}`);
      }
      mirror.close();
      doc.dispose();
    }
  });
}
