// The document that each release writes. This file runs in Node and in pages, with the package of any release.
import { until } from "../wait.mjs";

export const documentId = "sample";

export const VALUES = [null, true, -7, 0.25, 2n ** 60n, "grüß 🌍", Uint8Array.of(0, 255), [1, ["x"]], { b: 1, a: { c: null } }];

function editSet(set, round) {
  for (const element of [VALUES[round], `kept ${round}`, `passing ${round}`]) set.add(element);
  set.delete?.(`passing ${round - 1}`);
}

/** One field for each function of `t`, under its name: what the function takes, and a round of edits. Only add to this. */
export const FIELDS = {
  gCounter: { edit: (counter, round) => counter.increment(round + 1) },
  pnCounter: { edit: (counter, round) => counter.increment(5 - 4 * round) },
  counter: { edit: (counter, round) => counter.decrement(round + 1) },
  boundedCounter: {
    edit(counter) {
      counter.increment(10);
      counter.tryDecrement(3);
      counter.grant("ab".repeat(16), 1);
    },
  },
  ewFlag: { edit: (flag, round) => flag.set(round !== 1) },
  dwFlag: { edit: (flag, round) => flag.set(round !== 1) },
  lwwRegister: { edit: (register, round) => register.set([round, VALUES]) },
  mvRegister: { edit: (register, round) => register.set(round) },
  gSet: { edit: editSet },
  orSet: { edit: editSet },
  rwSet: { edit: editSet },
  lwwMap: {
    edit(map, round) {
      map.set(`key ${round}`, round);
      map.delete("key 1");
    },
  },
  map: {
    of: (t) => t.map(t.counter(), { keys: "number" }),
    edit(map, round) {
      map.get(`key ${round}`).get(round).increment();
      map.delete("key 1");
    },
  },
  struct: { of: (t) => ({ tags: t.orSet() }), edit: ({ tags }, round) => tags.add(round) },
  growMap: { of: (t) => t.pnCounter(), edit: (map, round) => map.get(`key ${round}`).increment() },
  text: {
    edit(text, round) {
      text.insert(0, `round ${round} 🌍 `);
      text.delete(1, 2);
    },
  },
  list: {
    of: (t) => t.lwwRegister(),
    edit(list, round) {
      for (const letter of "abc") list.push((item) => item.set(letter + round));
      list.move(list.length - 1, 0);
      list.remove(1);
    },
  },
  wholeList: { of: (t) => t.lwwRegister(), edit: (list, round) => FIELDS.list.edit(list, round) },
  wholeMap: {
    of: (t) => t.text(),
    edit(map, round) {
      map.set(`key ${round}`);
      map.set("shared", `round ${round}`);
      map.delete("key 1");
    },
  },
  wholeJson: { edit: (json, round) => json.assign({ round, at: [1, round, 3], shared: { [round]: [null, { a: 0.25 }, []] } }) },
  json: { edit: (json, round) => json.assign({ round, shared: { [round]: [null, { a: 0.25 }, []] } }) },
  tree: {
    of: (t) => t.lwwRegister(),
    edit(tree, round) {
      const [a, b, c] = Array.from("abc", (letter) => tree.create("root", letter + round).id);
      tree.move(a, b);
      tree.trash(c);
    },
  },
  richText: {
    edit(text, round) {
      text.insert(0, `round ${round}\n`);
      text.mark(0, 5, "bold");
      text.setBlock(0, { level: round });
      text.insertTable(text.length, 1, 2).cell(0, 1).insert(0, "cell");
    },
  },
  // Only a commit edits it.
  red: { of: (t) => t.lwwMap(), edit() {} },
};

export const schemaOf = (t, names = Object.keys(t)) => Object.fromEntries(names.map((name) => [name, t[name](FIELDS[name].of?.(t))]));

/** Edits every field. */
export const editAll = (doc, round) => doc.edit(() => Object.keys(doc.snapshot()).forEach((name) => FIELDS[name].edit(doc.root[name], round)));

/** The data in a form that JSON keeps. */
export function dataOf(doc) {
  const plain = (_, value) => (typeof value === "bigint" ? `${value}n` : value instanceof Uint8Array ? `bytes ${value.join(" ")}` : value);
  return JSON.parse(JSON.stringify(doc.snapshot(), plain));
}

/** Leaves rows of every kind in a store, the last of them unsent, and returns what it must open with. */
export async function fill({ createDoc, openDoc, t }, store, initial) {
  let isFolded = false;
  const watch = (kept) => ({ ...kept, compact: (fold) => kept.compact(fold).then(() => (isFolded = true)) });
  const options = { schema: schemaOf(t), documentId, initial };
  const doc = await openDoc({ ...options, store: { open: (...given) => store.open(...given).then(watch) } });
  // So much makes the store fold, and the next round overwrites it.
  await doc.edit(() => doc.root.lwwRegister.set("x".repeat(300_000))).stored;
  await editAll(doc, 2).stored;
  await until(() => isFolded);
  await editAll(doc, 3).stored;
  const other = createDoc(options);
  editAll(other, 4);
  doc.merge(other.encode());
  other.dispose();
  await doc.encode();
  await doc.edit(() => doc.root.orSet.add("unsent")).stored;
  const expected = { data: dataOf(doc), rights: doc.root.boundedCounter.rights, unacked: doc.status.snapshot().unacked };
  await doc.dispose();
  return expected;
}
