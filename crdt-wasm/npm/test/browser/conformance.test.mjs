// Every binding shows the shared text, and changes only what its user changed.
// EDITOR_SEEDS=200 plays the stories 1 to 200 in each editor, and EDITOR_SEEDS=17-17 repeats one.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { BINDINGS } from "./conformance/bindings.mjs";
import { CASES } from "./conformance/cases.mjs";
import { openDesk } from "./conformance/desk.mjs";
import { FORMATS } from "./conformance/formats.mjs";
import { Story } from "./conformance/story.mjs";

const [last, first = 1] = (process.env.EDITOR_SEEDS || (process.env.SHORT ? "2" : "6")).split("-").map(Number).reverse();
assert.ok(first <= last, "EDITOR_SEEDS is a count, or a range such as 5-9");

let desk;
before(async () => (desk = await openDesk()));
after(() => desk?.close());

for (const [name, { shows, composesAlone, isRich }] of Object.entries(BINDINGS)) {
  // An editor begins a rich text behind its first line, which it does not show.
  const firstLine = isRich ? "\n" : "";
  const holds = (wanted, hidden = "") => desk.sees(({ text, shown }) => assert.deepEqual({ text, shown }, { text: hidden + wanted, shown: shows(wanted) }));
  const composes = composesAlone ? (wanted) => desk.sees(({ shown }) => assert.equal(shown, shows(wanted))) : holds;
  for (const { title, content, play } of [...CASES, ...FORMATS].filter(({ only }) => only?.includes(name) ?? true)) {
    test(`${name}: ${title}`, async () => {
      await desk.mount(name, content);
      await play({ ...desk, holds, composes, firstLine });
    });
  }
  for (let seed = first; seed <= last; seed++) test(`${name}: story ${seed}`, () => new Story(desk, name, seed).play());
}
