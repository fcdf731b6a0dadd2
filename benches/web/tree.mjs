// A tree of N nodes with a title each, beside Loro: `node tree.mjs [N]`. Loro puts off most of loading, so that row includes one move.
import { strict as assert } from "node:assert";
import { LoroDoc } from "loro-crdt";

const { createDoc, t } = await import(`../../crdt-wasm/npm/dist/${process.env.ENTRY ?? "index.js"}`);

const N = Number(process.argv[2] ?? 100_000);
const ROUNDS = 3;
const schema = { tree: t.tree(t.struct({ title: t.lwwRegister() })) };

function ours(initial) {
  const doc = createDoc({ schema, documentId: "bench", initial });
  const { tree } = doc.root;
  return {
    create: (parent, title) => tree.create(parent ?? "root", (node) => node.title.set(title)).id,
    move: (node, parent) => tree.move(node, parent, 0),
    parentOf: (node) => tree.parentOf(node),
    all: () => tree.snapshot().root,
    encode: () => doc.encode(),
    free: () => doc.dispose(),
  };
}

function loro(initial) {
  const doc = initial ? LoroDoc.fromSnapshot(initial) : new LoroDoc();
  const tree = doc.getTree("tree");
  return {
    create(parent, title) {
      const node = tree.createNode(parent);
      node.data.set("title", title);
      doc.commit();
      return node.id;
    },
    move(node, parent) {
      tree.move(node, parent, 0);
      doc.commit();
    },
    parentOf: (node) => tree.getNodeByID(node).parent().id,
    all: () => tree.toJSON(),
    encode: () => doc.export({ mode: "snapshot" }),
    free: () => [tree, doc].forEach((held) => held.free()),
  };
}

const count = (nodes) => nodes.reduce((sum, { children }) => sum + 1 + count(children), 0);

/** Each parent is older than its children, so no move makes a cycle. */
function run(open) {
  const [figures, doc, ids] = [{}, open(), []];
  const time = (name, f) => {
    const start = process.cpuUsage();
    f();
    const { user, system } = process.cpuUsage(start);
    figures[`${name}, ms`] = (user + system) / 1_000;
  };
  let [random, loaded] = [1];
  const below = (bound) => (random = (random * 48_271) % 0x7fff_ffff) % bound;
  time("create N nodes", () => Array.from({ length: N }, (_, n) => ids.push(doc.create(ids[below(n || 1)], `page ${n}`))));
  time("N moves", () => Array.from({ length: N }, () => 1 + below(N - 1)).forEach((n) => doc.move(ids[n], ids[below(n)])));
  const bytes = doc.encode();
  time("load, and one move", () => (loaded = open(bytes)).move(ids[N - 1], ids[0]));
  time("then read all", () => assert.equal(count(loaded.all()), N));
  assert.equal(loaded.parentOf(ids[N >> 1]), doc.parentOf(ids[N >> 1]));
  for (const each of [doc, loaded]) each.free();
  return { ...figures, "saved, kB": bytes.length / 1_000 };
}

const rounds = Array.from({ length: ROUNDS }, () => [ours, loro].map(run));
console.log(`N = ${N}; processor time, best of ${ROUNDS}\n\n| | crdt-wasm | Loro | ratio |\n|---|---|---|---|`);
for (const name of Object.keys(rounds[0][0])) {
  const [here, there] = [0, 1].map((who) => Math.min(...rounds.map((round) => round[who][name])));
  console.log(`| ${name} | ${here.toFixed(0)} | ${there.toFixed(0)} | ${(here / there).toFixed(2)} |`);
}
