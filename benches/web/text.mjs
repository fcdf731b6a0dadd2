// Jobs about text: the first N edits of a generated trace, or of each trace of one writer in the folder that `CRDT_TRACES` names.
// Loro and Automerge save their history and compress it. Loro puts off most of loading, so that row includes one edit.
import { strict as assert } from "node:assert";
import { readFileSync, readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { timed } from "./jobs.mjs";

/** Somebody types a few words, takes some letters back, and goes to another place. */
export function generated(n) {
  const patches = [];
  let [length, random] = [0, 1];
  const below = (bound) => (random = (random * 48_271) % 0x7fff_ffff) % bound;
  while (patches.length < n) {
    let at = below(length + 1);
    for (let left = 10 + below(60); left > 0; left--, length++) patches.push([at++, 0, "  eettaoinshrdlu"[below(16)]]);
    for (let left = below(10); left > 0; left--, length--) patches.push([--at, 1, ""]);
  }
  return patches;
}

function traces(n) {
  const folder = process.env.CRDT_TRACES;
  if (folder === undefined) return [["generated", generated(n)]];
  const files = readdirSync(folder).filter((file) => file.endsWith(".json"));
  assert.ok(files.length > 0, `${folder} has no .json file; unpack the traces first`);
  return files.sort().flatMap((file) => {
    const { txns } = JSON.parse(readFileSync(join(folder, file), "utf8"));
    if (txns.some((step) => step.parents ?? step.p)) return [];
    return [[basename(file, ".json"), txns.flatMap((step) => step.patches).slice(0, n)]];
  });
}

const plain = (patches) => patches.reduce((text, [at, count, more]) => text.slice(0, at) + more + text.slice(at + count), "");

function typed(peer, doc, patches, together) {
  const splice = peer.splicer(doc);
  const all = () => patches.forEach((patch) => splice(...patch));
  return timed(patches.length, () => (together ? peer.inOne(doc, all) : all())).each;
}

const SHOWN = 200;

const ROWS = [
  { name: "each", work: "N edits of a text, each by itself; per edit", run: (...given) => typed(...given, false) },
  { name: "one", work: "the same in one edit", target: { of: "yjs", times: 1 }, run: (...given) => typed(...given, true) },
  {
    name: "shown",
    work: "one more edit, and the whole text for a listener",
    run(peer, doc, patches) {
      if (!peer.watch) return void typed(peer, doc, patches, true);
      typed(peer, doc, patches.slice(0, -SHOWN), true);
      // Looking at a character makes the engine join the pieces of a string.
      peer.watch(doc, () => peer.text(doc).charCodeAt(0));
      return typed(peer, doc, patches.slice(-SHOWN), false);
    },
  },
  {
    name: "bytes",
    work: "the bytes of that text",
    unit: "B",
    run(peer, doc, patches) {
      typed(peer, doc, patches, true);
      return peer.encode(doc).length;
    },
  },
  {
    name: "load",
    work: "a new document from those bytes, and one edit",
    run(peer, doc, patches) {
      typed(peer, doc, patches, true);
      const bytes = peer.encode(doc);
      const { each, result } = timed(1, () => {
        const loaded = peer.load(bytes);
        peer.splicer(loaded)(0, 0, "x");
        return loaded;
      });
      assert.equal(peer.text(result), `x${peer.text(doc)}`);
      peer.dispose(result);
      return each;
    },
  },
];

export const textJobs = (most) =>
  traces(most).flatMap(([trace, all]) =>
    ROWS.map((row) => ({
      ...row,
      name: `text/${trace}/${row.name}`,
      sizedAs: `text/${row.name}`,
      work: `${trace}: ${row.work}`,
      run(contestant, n) {
        if (!contestant.forText) return undefined;
        const peer = { ...contestant, ...contestant.forText };
        const [doc, patches] = [peer.make(), all.slice(0, n)];
        const figure = row.run(peer, doc, patches);
        assert.equal(peer.text(doc), plain(patches));
        peer.dispose(doc);
        return figure;
      },
    })),
  );
