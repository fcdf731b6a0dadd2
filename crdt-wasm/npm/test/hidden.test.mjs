// What no reader sees: it is reported as a conflict, and neither `erase` nor `copyOf` leaves it.
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";

import { copyOf, createDoc, createSeed, migrate, openDoc, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { openVersions, signIn } from "crdt-wasm/versions";

import { meet, sleep, until } from "./help.mjs";
import { forSeeds, tokensOf, typeOf } from "./plain/data.mjs";

const docs = [];
afterEach(() => docs.splice(0).forEach((doc) => doc.dispose()));
const open = (schema, initial) => docs[docs.push(createDoc({ schema, documentId: "d", initial })) - 1];
const without = (tokens, ...others) => tokens.filter((token) => !others.some((other) => other.includes(token)));

function watched(doc) {
  const told = [];
  doc.onConflict((conflict) => told.push(conflict));
  return told;
}

/** Makes an edit, and notes which values it wrote and which ones it took out of its author's view. */
function edit(make, shape, doc, { written, replaced }) {
  const [before, data] = [tokensOf(doc), make.vary(shape, doc.snapshot())];
  doc.assign(data);
  written.push(...without(tokensOf(data), before));
  replaced.push(...without(before, tokensOf(data)));
}

test("each edit is shown, or was replaced by somebody who had seen it, or is reported", (context) => {
  // Steps lie a second apart. Faster conflicts at one value count as a drag, of which only the last is reported.
  let now = performance.now();
  context.mock.method(performance, "now", () => now);
  return forSeeds(150, (make) => {
    const [{ shape, schema }, log] = [make.root(), { written: [], replaced: [] }];
    const users = [0, 1, 2].map(() => open(schema));
    const told = users.map(watched);
    for (let step = 0; step < 30; step += 1, now += 1_000) {
      if (make.below(3)) edit(make, shape, make.of(users), log);
      else make.of(users).merge(make.of(users).encode());
    }
    for (const other of users) {
      now += 1_000;
      meet(users[0], other);
    }
    assert.deepEqual(without(log.written, tokensOf(users[0]), log.replaced, tokensOf(told.flat().map(({ written }) => written))), []);
  });
});

test("back from a day offline, a user hears of each hidden edit, and one call brings it back", () =>
  forSeeds(200, (make) => {
    const [{ shape, schema }, log] = [make.root(), { written: [], replaced: [] }];
    const office = open(schema);
    office.assign(make.data(shape));
    const away = open(schema, office.encode());
    const [told, start] = [watched(away), tokensOf(away)];
    for (const doc of [away, office]) for (let nth = 0; nth < 3; nth += 1) edit(make, shape, doc, log);
    const mine = without(tokensOf(away), start);
    meet(away, office);
    const hidden = told.filter(({ local, written }) => local && tokensOf(written).length > 0);
    assert.deepEqual(without(tokensOf(hidden.map(({ written }) => written)), start).sort(), without(mine, tokensOf(away)).sort());
    assert.deepEqual(tokensOf(open(schema, away.encode()).conflicts().map(({ written }) => written)).sort(), tokensOf(told.map(({ written }) => written)).sort());
    for (const conflict of hidden) {
      away.writeAgain(structuredClone(conflict));
      assert.deepEqual(without(tokensOf(conflict.written), tokensOf(away)), []);
    }
    meet(away, office);
    assert.deepEqual(away.snapshot(), office.snapshot());
  }));

test("a report names the place, both values and both authors, also after a restart", async () => {
  const [schema, store] = [{ day: t.lwwRegister(), cards: t.wholeList(t.struct({ title: t.text(), note: t.text() })) }, memoryStore()];
  const [ada, bob] = [await openDoc({ schema, documentId: "d", store }), open(schema)];
  signIn(ada, "ada");
  signIn(bob, "bob");
  const { id } = bob.root.cards.push({ title: "Tea" });
  ada.merge(bob.encode());
  ada.root.day.set("Monday");
  ada.root.cards.get(id).note.update("green");
  await sleep(5);
  bob.assign({ day: "Friday", cards: [] });
  ada.merge(bob.encode());
  await ada.dispose();

  const again = await openDoc({ schema, documentId: "d", store });
  const told = watched(again);
  again.root.cards.push({ title: "This sweeps" });
  await until(() => told.length === 2);
  assert.deepEqual(told.map(({ edit: _edit, replica: _replica, ...rest }) => rest), [
    { kind: "removed", path: ["cards", id, "note"], written: "green", shown: undefined, local: true, author: "ada", by: undefined },
    { kind: "overruled", path: ["day"], written: "Monday", shown: "Friday", local: true, author: "ada", by: "bob" },
  ]);
  again.writeAgain(told[0]);
  again.dismiss(told[1]);
  assert.deepEqual([again.root.cards.get(id).note.toString(), again.root.day.value, again.conflicts()], ["green", "Friday", []]);
  assert.throws(() => again.writeAgain({ ...told[0], edit: told[0].edit.slice(1) }), { code: "OUT_OF_RANGE" });
  await again.dispose();
});

const nodes = (x) => x.assign({ root: [..."abc"].map((data) => ({ data, children: [] })) });
const moveInto = (from, to) => (x) => x.move(x.children("root")[from], x.children("root")[to]);
for (const [name, type, prepare, ...edits] of [
  ["a move in a list", t.wholeList(t.text()), (x) => x.assign([..."abc"]), (x) => x.move(0, 1), (x) => x.move(0, 2)],
  ["a move in a tree", t.tree(t.text()), nodes, moveInto(0, 1), moveInto(0, 2)],
  ["a mark", t.richText(), (x) => x.insert(0, "tea"), (x) => x.mark(0, 3, "color", "red"), (x) => x.mark(0, 3, "color", "blue")],
  ["a block's attribute", t.richText(), (x) => x.insert(0, "tea"), (x) => x.setBlock(0, { level: 1 }), (x) => x.setBlock(0, { level: 2 })],
  ["an element of an rwSet", t.rwSet(), () => {}, (x) => x.add("a"), (x) => x.delete("a")],
  ["a dwFlag", t.dwFlag(), () => {}, (x) => x.enable(), (x) => x.disable()],
  ["a value of an lwwMap", t.lwwMap(), () => {}, (x) => x.set("a", 1), (x) => x.set("a", 2)],
]) {
  test(`${name} that was overruled is reported to its author, who writes it again`, () => {
    const first = open({ x: type });
    prepare(first.root.x);
    const users = edits.map(() => open({ x: type }, first.encode()));
    const [told, meant] = [users.map(watched), users.map((doc, nth) => (edits[nth](doc.root.x), JSON.stringify(doc)))];
    meet(...users);
    const loser = 1 - meant.indexOf(JSON.stringify(users[0]));
    assert.deepEqual(told.map((all) => all.map(({ local }) => local)), [[loser === 0], [loser === 1]]);
    users[loser].writeAgain(told[loser][0]);
    meet(...users);
    assert.equal(JSON.stringify(users[1 - loser]), meant[loser]);
  });
}

test("after erase, and in a copy, no bytes have what the document does not show", () =>
  forSeeds(100, async (make) => {
    const [top, earlier] = [make.of(["rwSet", "lwwMap", "lwwRegister", "orSet"]), make.of(["text", "gSet", "wholeJson", { wholeList: "text" }])];
    const shape = { struct: { ...make.root().shape.struct, y: top } };
    const [schema, store, log] = [{ x: typeOf(shape.struct.x), y: typeOf(top), rich: t.richText() }, memoryStore(), { written: [], replaced: [] }];
    const older = open({ y: typeOf(earlier) });
    older.assign({ y: make.data(earlier) });
    const users = [await openDoc({ schema, documentId: "d", store }), open(schema, older.encode())];
    const [[here, there], versions] = [users, await openVersions(users[0], { store })];
    for (let round = 0; round < 4; round += 1) {
      for (const doc of users) {
        const { rich, x, y } = doc.root;
        doc.assign(make.vary(shape, { x: x.snapshot(), y: y.snapshot() }, { count: 4 }));
        rich.insert(0, "ab");
        rich.mark(make.below(2), rich.length, "comment", make.token());
        rich.setBlock(0, { note: make.token() });
        log.written.push(...tokensOf(doc));
        if (make.below(3) === 0) rich.delete(0, rich.length);
      }
      await versions.save();
      there.merge(await here.encode());
      here.merge(there.encode());
    }
    // A key of a `map` or an item of a `list` goes with the last thing in it, even if that is hidden.
    const read = /"(list|map)"/.test(JSON.stringify(shape)) ? tokensOf : JSON.stringify;
    const [data, secrets] = [read(here), without([...log.written, ...tokensOf(older)], tokensOf(here))];
    const found = (bytes) => secrets.filter((secret) => Buffer.from(bytes).includes(secret));
    const copy = await copyOf(here);
    assert.deepEqual([found(copy), read(open(schema, copy))], [[], data]);
    const last = await versions.save("last");
    const view = docs[docs.push(await versions.view(last.id)) - 1];
    for (const bytes of [await copyOf(view), await versions.encode(last.id)]) {
      assert.deepEqual([found(bytes), read(open(schema, bytes)), here.merge(bytes).grew], [[], data, false]);
    }
    assert.deepEqual(await versions.encode(last.id, { hidden: true }), await copyOf(here, { hidden: true }));
    const { kept } = await versions.erase(here);
    assert.ok(kept.length === 0 || JSON.stringify(shape).includes("wholeJson"));
    assert.deepEqual(read(open(schema, await versions.encode(last.id))), data);
    const all = [here.encode(), ...(await versions.list()).map(({ id }) => versions.encode(id, { hidden: true }))];
    there.merge(await here.encode());
    assert.deepEqual([(await Promise.all([...all, there.encode()])).flatMap(found), read(here), read(there)], [[], data, data]);
    await here.dispose();
  }));

test("a replaced number of a packed array is in no copy, and erase names it until the array is set anew", async () => {
  const [doc, secret] = [open({ x: t.wholeJson() }), Buffer.from(new Float64Array([Math.PI]).buffer)];
  const has = (bytes) => [secret, secret.toReversed()].some((spelling) => Buffer.from(bytes).includes(spelling));
  const versions = await openVersions(doc, { store: memoryStore() });
  for (const x of [Math.PI, 1]) doc.root.x.setIn(["at"], [x, 2]);
  assert.deepEqual([await versions.erase(doc), has(doc.encode()), has(await copyOf(doc))], [{ kept: [["x", "at"]] }, true, false]);
  doc.root.x.deleteIn(["at"]);
  doc.root.x.setIn(["at"], [1, 2]);
  assert.deepEqual([await versions.erase(doc), has(doc.encode())], [{ kept: [] }, false]);
});

test("erase names the fields that it cannot judge", async () => {
  const newer = open({ cards: t.wholeMap(t.struct({ note: t.text() })) });
  newer.assign({ cards: { a: { note: "stays" } } });
  const older = open({ cards: t.wholeMap(t.struct({ title: t.text() })) }, newer.encode());
  assert.deepEqual(await (await openVersions(older, { store: memoryStore() })).erase(older), { kept: [["cards", "a", "note"]] });
  meet(older, newer);
  assert.equal(newer.snapshot().cards.a.note, "stays");
});

test("each value that a form saves is shown or reported, and can be written again", async () => {
  let reports = 0;
  await forSeeds(800, async (make) => {
    const { shape, schema } = make.root();
    const doc = open(schema);
    doc.assign(make.data(shape));
    const [base, told] = [doc.snapshot(), watched(doc)];
    const colleague = open(schema, doc.encode());
    colleague.assign(make.vary(shape, base, { count: 6 }));
    doc.merge(colleague.encode());
    colleague.dispose();
    const form = make.vary(shape, base, { count: 6 });
    doc.assign(form, { base });
    await sleep(0);
    const typed = without(tokensOf(form), tokensOf(base));
    assert.deepEqual(without(typed, tokensOf(doc), tokensOf(told.map(({ written }) => written))), []);
    // The other reports have what the form took away, and would replace its values.
    const dropped = told.filter(({ local }) => local);
    for (const conflict of dropped) doc.writeAgain(structuredClone(conflict));
    assert.deepEqual(without(typed, tokensOf(doc)), []);
    reports += dropped.length;
    doc.dispose();
  });
  assert.ok(reports > 20, `${reports} reports`);
});

test("a fork's deletion wins when its copy is merged back", async () => {
  const doc = open({ x: t.rwSet() });
  const fork = await (await openVersions(doc, { store: memoryStore() })).view(doc.encode());
  fork.root.x.delete("secret");
  doc.root.x.add("secret");
  doc.merge(await copyOf(fork));
  assert.deepEqual([doc.snapshot().x, Buffer.from(await copyOf(fork, { hidden: false })).includes("secret")], [[], false]);
  fork.dispose();
});

test("the bytes of a version with hidden data can be restored", async () => {
  const [doc, other] = [0, 1].map(() => open({ x: t.lwwRegister() }));
  doc.root.x.set("one");
  other.root.x.set("two");
  meet(doc, other);
  const [versions, data] = [await openVersions(doc, { store: memoryStore() }), doc.snapshot()];
  const bytes = await versions.encode((await versions.save()).id);
  doc.root.x.set("later");
  await versions.restore(bytes);
  assert.deepEqual(doc.snapshot(), data);
});

for (const name of ["note", "body"]) {
  test(`no copy has what was deleted after a migration from note to ${name}`, async () => {
    const [from, schema] = [{ note: t.lwwRegister() }, { [name]: t.text() }];
    const migration = { name: "as text", from, to: ({ note }) => ({ [name]: note ?? "" }) };
    const old = open({ ...from, other: t.text() });
    old.assign({ note: "PIN: secret", other: "stays" });
    const doc = open(schema, old.encode());
    const versions = await openVersions(doc, { store: memoryStore() });
    const before = await versions.save();
    migrate(doc, migration);
    doc.root[name].update("PIN:");
    old.root.note.set("PIN: secret, again");
    doc.merge(old.encode());
    const after = await versions.save();

    using view = await versions.view(after.id);
    for (const bytes of [await copyOf(doc), await copyOf(view), await versions.encode(after.id)]) {
      const copy = open({ ...schema, other: t.text() }, bytes);
      migrate(copy, migration);
      assert.deepEqual([Buffer.from(bytes).includes("secret"), copy.snapshot()], [false, { [name]: "PIN:", other: "stays" }]);
    }
    assert.equal(open(from, await copyOf(doc, { hidden: true })).snapshot().note, "PIN: secret, again");
    await versions.restore(await versions.encode(before.id));
    assert.equal(doc.snapshot()[name], "PIN: secret");
  });
}

test("a user's object joins a seed's in json, and replaces it in wholeJson", () => {
  const schema = { joined: t.json(), whole: t.wholeJson() };
  const [doc, both] = [open(schema), (o) => ({ joined: { o }, whole: { o } })];
  doc.assign(both({ mine: 1 }));
  doc.merge(createSeed(schema, both({ mine: 0, seed: 1 })));
  assert.deepEqual(doc.snapshot(), { joined: { o: { mine: 1, seed: 1 } }, whole: { o: { mine: 1 } } });
});
