// Several records that take effect at once, and listeners that edit while more has arrived.
import assert from "node:assert/strict";
import { test } from "node:test";

import { connect, createDoc, t } from "crdt-wasm";
import { portPair } from "crdt-wasm/testing";
import { meet, sleep, until } from "./help.mjs";

const schema = { tags: t.orSet(), notes: t.lwwMap(), todo: t.list(t.lwwRegister()), n: t.pnCounter() };
const make = () => createDoc({ schema, documentId: "a batch" });

test("what several records do to one element or item is reported once, as it ends", async () => {
  const [a, b] = [make(), make()];
  a.root.tags.add("stays");
  meet(a, b);
  const [deltas, batches] = [[], []];
  a.onDelta((delta) => deltas.push(delta));
  b.onChange(({ changes }) => batches.push(changes.filter(({ kind }) => kind !== "register")));
  a.root.tags.delete("stays");
  a.root.tags.add("stays");
  a.root.tags.add("passes");
  a.root.tags.delete("passes");
  for (const title of ["first", "second", "third"]) a.root.todo.push().set(title);
  a.root.todo.move(2, 0);
  a.root.todo.remove(1);
  await new Promise(setImmediate);
  // The later ones wait for the first.
  for (const delta of deltas.reverse()) b.merge(delta);
  const added = a.root.todo.ids().toReversed();
  const { steps } = batches[0][0];
  assert.deepEqual(batches, [[{ path: ["todo"], kind: "list", added, removed: [], moved: [], steps }]]);
  assert.equal(steps.map(({ action, index }) => `${action} ${index}`).join(), "insert 0,insert 1,insert 2,remove 2,insert 0,remove 1");
});

test("an edit of a listener stays in the snapshot, though an older write of that key was still to be reported", () => {
  const [a, b] = [make(), make()];
  a.root.n.increment();
  const first = a.encode();
  a.root.notes.set("key", "remote");
  a.root.tags.add("remote");
  b.snapshot();
  b.root.n.subscribe(() => {
    b.merge(a.encode());
    b.root.notes.set("key", "local");
    b.root.tags.delete("remote");
  });
  b.merge(first);
  assert.deepEqual(b.snapshot(), { tags: [], notes: { key: "local" }, todo: [], n: 1 });
});

/** Links two documents. `together` makes each edit of the writer in a frame of its own, and hands the reader all frames in one turn. */
async function linked(context, fields) {
  const [reader, writer] = [0, 1].map(() => createDoc({ schema: fields, documentId: "a batch" }));
  context.after(() => [reader, writer].forEach((doc) => doc.dispose()));
  const [left, right] = portPair();
  let held;
  const open = (receive) => left.open((frame) => (held ? held.push(() => receive(frame)) : receive(frame)));
  const links = [connect(reader, { ordered: true, send: left.send, open }), connect(writer, right)];
  await until(() => links.every(({ status }) => status.snapshot().state === "synced"));

  async function together(...edits) {
    held = [];
    for (const edit of edits) {
      edit();
      writer.inside.writes.flush();
    }
    // The ports deliver with timers that were set before this one.
    await sleep(0);
    assert.ok(held.length >= edits.length, "each edit has a frame");
    const frames = held;
    held = undefined;
    for (const deliver of frames) deliver();
    await until(() => JSON.stringify(reader.snapshot()) === JSON.stringify(writer.snapshot()));
  }
  return { reader, writer, together };
}

test("an item that is removed and restored by frames that arrive together keeps its JSON and its keys for listeners", async (context) => {
  const shape = t.struct({ props: t.wholeJson(), votes: t.map(t.ewFlag()) });
  const { reader, writer, together } = await linked(context, { shapes: t.wholeList(shape) });
  const { shapes } = writer.root;
  const known = new Map();
  reader.onChange(({ changes }) => {
    for (const { kind, path, added, removed } of changes) {
      if (kind === "list") for (const id of removed) known.delete(id);
      if (kind === "map") known.set(path[1], { ...known.get(path[1]), [path[2]]: added });
    }
  });
  await together(() => shapes.push({ props: { color: "red" }, votes: { ada: true } }));
  const { id } = shapes.at(0);
  const whole = { props: ["color"], votes: ["ada"] };
  assert.deepEqual(known.get(id), whole);

  const history = writer.undo();
  await together(() => shapes.remove(id), () => history.undo());
  assert.deepEqual(known.get(id), whole);
});

test("frames that arrive together are one batch, whose list steps and splices apply in order", async (context) => {
  const { reader, writer, together } = await linked(context, { todo: t.list(t.lwwRegister()), note: t.text() });
  const { todo, note } = writer.root;
  const ids = [];
  const splices = [];
  let batches = 0;
  reader.root.note.onSplice((each) => splices.push(each));
  reader.onChange(({ changes }) => {
    batches++;
    for (const { action, index, id } of changes.flatMap(({ steps }) => steps ?? [])) {
      if (action === "insert") ids.splice(index, 0, id);
      else assert.deepEqual(ids.splice(index, 1), [id]);
    }
  });

  await together(
    () => todo.assign(["a", "b", "c"]),
    () => note.insert(0, "milk"),
    () => todo.move(2, 0),
    () => todo.remove(todo.at(1).id),
    () => note.insert(0, "Buy "),
    () => todo.insert(0, "d"),
  );
  assert.equal(batches, 1);
  assert.deepEqual(ids, [0, 1, 2].map((index) => todo.at(index).id));
  assert.deepEqual(splices, [[{ insert: "Buy milk" }]]);
});

test("a listener of one field gets the changes at and below it, and no batch without any", () => {
  const row = t.struct({ title: t.text(), cells: t.lwwMap(), style: t.json() });
  const [here, there] = [0, 1].map(() => createDoc({ schema: { rows: t.list(row), row: t.pnCounter() }, documentId: "a sheet" }));
  const [first, second] = [here.root.rows.push({}), here.root.rows.push({})];
  meet(here, there);
  const listen = (field) => {
    const heard = [];
    const end = here.onChange(field, ({ changes, origin, local }) => heard.push({ paths: changes.map(({ path }) => path), origin, local }));
    return { heard, end };
  };
  const [ofRows, ofFirst, ofCells] = [here.root.rows, first, first.cells].map(listen);

  here.root.row.increment();
  const type = () => [first, second].forEach(({ title }) => title.insert(0, "Tea"));
  here.edit(type, { origin: "keys" });
  there.root.rows.at(0).cells.set("A", 1);
  there.root.rows.at(0).style.setIn(["bold"], true);
  here.merge(there.encode(), { origin: "there" });
  ofFirst.end();
  first.title.insert(0, "Green ");

  const [title, cell, style] = [first.title.path, [...first.cells.path, "A"], first.style.path];
  const remote = { origin: "there", local: false };
  assert.deepEqual(ofCells.heard, [{ paths: [cell], ...remote }]);
  assert.deepEqual(ofFirst.heard, [{ paths: [title], origin: "keys", local: true }, { paths: [cell, [...style, "bold"], style], ...remote }]);
  assert.deepEqual(ofRows.heard.map(({ paths }) => paths.length), [2, 3, 1]);
  assert.throws(() => here.onChange("rows", () => {}), { code: "BAD_VALUE" });
});

test("a snapshot right after a frame has what the next edit will see", async (context) => {
  const [reader, writer] = [0, 1].map(() => createDoc({ schema: { note: t.text() }, documentId: "a batch" }));
  context.after(() => [reader, writer].forEach((doc) => doc.dispose()));
  const { note } = reader.root;
  const lengths = [];
  const [left, right] = portPair();
  const open = (receive) =>
    left.open((frame) => {
      receive(frame);
      if (frame && reader.inside.machine.usable) lengths.push([note.snapshot().length, note.length]);
    });
  connect(reader, { ...left, open });
  connect(writer, right);

  await until(() => lengths.length > 0);
  writer.root.note.insert(0, "fox");
  await until(() => lengths.at(-1)[1] === 3);
  assert.deepEqual(lengths.filter(([shown, real]) => shown !== real), []);
});
