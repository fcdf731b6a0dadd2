// A form takes away only what its user saw: each edit that arrived after its base is still shown after the save, or is reported.
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";

import { createDoc, t } from "crdt-wasm";
import { signIn } from "crdt-wasm/versions";

import { meet, sleep, until } from "./help.mjs";
import { bare, forSeeds, tokensOf } from "./plain/data.mjs";

const LEAVES = ["text", "json", "wholeJson", "wholeJson", "orSet", "lwwMap", "lwwRegister", "mvRegister", "counter", "ewFlag"];

const docs = [];
const disposeAll = () => docs.splice(0).forEach((doc) => doc.dispose());
afterEach(disposeAll);
const open = (schema, from) => docs[docs.push(createDoc({ schema, documentId: "d", initial: from?.encode() })) - 1];
const without = (tokens, ...others) => tokens.filter((token) => !others.some((other) => other.includes(token)));
const throughJson = (data) => JSON.parse(JSON.stringify(data));

/** Returns the conflicts that a function causes. */
async function reportsOf(doc, work) {
  const told = [];
  const end = doc.onConflict((conflict) => told.push(conflict));
  await sleep(0);
  told.length = 0;
  work();
  await sleep(0);
  end();
  return told;
}

/** Ann opens a form on the field `x`. Bob edits that field, his edits arrive, and she saves. */
async function story(type, data, edit, fill, copy = (base) => base) {
  const ann = open({ x: type });
  ann.assign({ x: data });
  const [bob, { x }] = [open({ x: type }, ann), ann.root];
  const base = copy(x.snapshot());
  signIn(bob, "Bob");
  edit(bob.root.x);
  meet(ann, bob);
  const before = x.snapshot();
  return { ann, bob, x, before, told: await reportsOf(ann, () => x.assign(fill(base), { base })) };
}

test("each value that arrived after the base is shown or reported, and can be written again", async () => {
  const counts = { overruled: 0, removed: 0, moved: 0, named: 0 };
  await forSeeds(800, async (make) => {
    const { shape, schema } = make.root(LEAVES);
    const ann = open(schema);
    ann.assign(make.data(shape));
    const [seen, others] = [ann.snapshot(), [open(schema, ann), open(schema, ann)].slice(make.below(2))];
    for (const other of others) other.assign(make.vary(shape, seen, { count: 4 }));
    const tokensBy = new Map(others.map((other) => [other.replicaId, tokensOf(other)]));
    for (const other of others) meet(ann, other);
    const [base, form] = [make.below(3) ? seen : throughJson(seen), make.vary(shape, seen, { count: 5 })];
    const [arrived, typed] = [ann, form].map((data) => without(tokensOf(data), tokensOf(seen)));

    const told = await reportsOf(ann, () => ann.assign(form, { base }));
    assert.deepEqual(without([...arrived, ...typed], tokensOf(ann), tokensOf(told.map(({ written }) => written))), []);
    for (const conflict of told.filter(({ local }) => !local)) {
      counts[conflict.kind]++;
      counts.named += Number(conflict.replica !== "");
      const lost = without(tokensOf(conflict.written), tokensOf(seen));
      assert.notEqual(conflict.replica, ann.replicaId);
      if (conflict.replica) assert.deepEqual(without(lost, tokensBy.get(conflict.replica)), [], "not written by the replica that is named");
      ann.writeAgain(structuredClone(conflict));
      assert.deepEqual(without(lost, tokensOf(ann)), []);
    }
    disposeAll();
  });
  assert.ok(counts.overruled > 40 && counts.removed > 10 && counts.named > 40, JSON.stringify(counts));
});

test("a save reports an edit of any type if a merge would have hidden it, and none if nothing has arrived", async () => {
  let hidden = 0;
  await forSeeds(800, async (make) => {
    const { shape, schema } = make.root(LEAVES);
    const ann = open(schema);
    ann.assign(make.data(shape));
    const [bob, offline, alone, base] = [open(schema, ann), open(schema, ann), open(schema, ann), ann.snapshot()];
    const form = make.vary(shape, base, { count: 6 });
    bob.assign(make.vary(shape, base, { count: 1 }));
    assert.deepEqual(await reportsOf(alone, () => alone.assign(form, { base: throughJson(base) })), []);
    offline.assign(form);
    assert.deepEqual(bare(alone), bare(offline));

    const merged = await reportsOf(offline, () => offline.merge(bob.encode()));
    ann.merge(bob.encode());
    const told = await reportsOf(ann, () => ann.assign(form, { base }));
    // A node that Bob has put into a removed one stays. If he has only deleted something in it, that holds.
    if (merged.some(({ kind, local, written }) => kind === "removed" && !local && written !== undefined) && !/tree/.test(JSON.stringify(shape))) {
      hidden++;
      assert.ok(told.some(({ local }) => !local));
    }
    disposeAll();
  });
  assert.ok(hidden > 5, `${hidden} hidden edits`);
});

test("a save reports a move if a merge would have hidden it, and that move can be made again", async () => {
  let moves = 0;
  await forSeeds(300, async (make) => {
    const [kind, letters] = [make.of(["wholeList", "tree"]), [..."abcde"]];
    const schema = { x: t[kind](t.text()) };
    const ann = open(schema);
    ann.assign({ x: kind === "tree" ? { root: letters.map((data) => ({ data })) } : letters });
    const [bob, offline, { x }] = [open(schema, ann), open(schema, ann), ann.root];
    const base = x.snapshot();
    const [one, other] = [make.below(5), make.below(5)];
    if (kind === "wholeList") bob.root.x.move(one, other);
    else bob.root.x.move(base.root[one].id, ...(one === other ? ["root", make.below(5)] : [base.root[other].id]));
    const rows = [...(base.root ?? base)];
    for (let left = 3; left > 0; left--) rows.splice(make.below(5), 0, ...rows.splice(make.below(5), 1));
    rows.length -= make.below(2);
    const form = kind === "tree" ? { root: rows } : rows;
    offline.root.x.assign(form);
    const merged = await reportsOf(offline, () => offline.merge(bob.encode()));
    ann.merge(bob.encode());
    const told = await reportsOf(ann, () => x.assign(form, { base }));

    const stands = ({ path: [, id], written }) => x.indexOf(id) === written.index && (kind !== "tree" || x.parentOf(id) === written.parent);
    const isHidden = (it) => !it.local && (it.kind === "removed" || (it.kind === "moved" && kind === "tree" && !stands(it) && x.parentOf(it.path[1]) !== it.written.parent));
    if (merged.some(isHidden)) assert.notDeepEqual(told, []);
    // Writing one move again shifts other items, so all reports are judged before that.
    assert.deepEqual(told.filter((it) => it.kind === "moved" && stands(it)), []);
    for (const conflict of told.filter((it) => it.kind === "moved" && (kind !== "tree" || x.canMove(it.path[1], it.written.parent)))) {
      moves++;
      ann.writeAgain(conflict);
      const siblings = kind === "tree" ? x.children(conflict.written.parent).length : x.length;
      assert.ok(stands({ ...conflict, written: { ...conflict.written, index: Math.min(conflict.written.index, siblings - 1) } }));
    }
    disposeAll();
  });
  assert.ok(moves > 3, `${moves} moves`);
});

test("of two neighbours that have changed places, both are reported, as an undo moves one without leaving an entry", async () => {
  for (const isUndo of [false, true]) {
    const ann = open({ x: t.wholeList(t.text()) });
    ann.assign({ x: isUndo ? [..."abdce"] : [..."abcde"] });
    const [bob, { x }] = [open({ x: t.wholeList(t.text()) }, ann), ann.root];
    const history = bob.undo();
    if (isUndo) bob.root.x.move(2, 3);
    meet(ann, bob);
    const base = x.snapshot();
    if (isUndo) history.undo();
    else bob.root.x.move(2, 3);
    meet(ann, bob);
    const told = await reportsOf(ann, () => x.assign([..."ecadb"], { base }));
    assert.deepEqual(told.map(({ written, shown }) => [written.index, shown.index]), [[3, 1], [2, 3]]);
    for (const conflict of told) {
      ann.writeAgain(conflict);
      assert.equal(x.snapshot().join(""), "eadcb");
    }
  }
});

test("a report names a writer only if that one has written all that the base lacks", async () => {
  const card = t.struct({ title: t.lwwRegister(), note: t.text(), tags: t.orSet(), body: t.richText(), steps: t.wholeList(t.text()), data: t.wholeJson() });
  const title = (it) => it.title.set("new");
  for (const [first, second, isKnown = true] of [
    [title, (it) => it.tags.add("b")],
    [(it) => it.tags.add("a"), (it) => it.tags.add("b")],
    [(it) => it.note.insert(0, "Do "), (it) => it.note.insert(it.note.length, " today")],
    [(it) => it.steps.push("boil"), (it) => it.steps.at(0).insert(4, " water")],
    [(it) => it.data.setIn(["a"], { b: "new" }), (it) => it.data.setIn(["a", "c"], "new")],
    [title, (it) => it.body.insert(0, "Hot "), false],
  ]) {
    for (const isOneWriter of [true, false]) {
      const schema = { x: t.wholeMap(card) };
      const ann = open(schema);
      ann.assign({ x: { k: { title: "old", note: "buy green tea", body: "tea" } } });
      const [base, bob] = [ann.snapshot(), open(schema, ann)];
      first(bob.root.x.get("k"));
      const last = isOneWriter ? bob : open(schema, bob);
      second(last.root.x.get("k"));
      meet(ann, last);
      const told = await reportsOf(ann, () => ann.assign({ x: {} }, { base }));
      assert.deepEqual(told.map(({ replica }) => replica), [isOneWriter && isKnown ? bob.replicaId : ""], String(second));
    }
  }
});

test("a save never silently changes, moves or removes a similar row that somebody has put in place of one of its base", async () => {
  const counts = { left: 0, overruled: 0, moved: 0, removed: 0 };
  await forSeeds(400, async (make) => {
    const [names, kind] = [[..."abcd"], make.of(["wholeList", "list", "wholeJson", "json"])];
    const fields = { ...Object.fromEntries([...names, "extra", "note"].map((name) => [name, make.of([t.text(), t.lwwRegister()])])), done: t.ewFlag() };
    const schema = { x: /json/i.test(kind) ? t[kind]() : t.struct({ rows: t[kind](t.struct(fields)) }) };
    const ann = open(schema);
    ann.assign({ x: { rows: make.some(() => ({ ...Object.fromEntries(names.map((name) => [name, make.token() + make.token()])), extra: "", note: "", done: false }), 3) } });
    const [base, bob] = [throughJson(ann.snapshot()), open(schema, ann)];
    const [{ rows }, name] = [base.x, make.of(names)];
    const at = make.below(rows.length);
    const splice = (doc, count, ...added) => doc.assign({ x: { rows: doc.snapshot().x.rows.toSpliced(at, count, ...added) } });
    // The new row differs from the start, or Bob or a third one changes it afterwards.
    const change = make.of([{ [name]: make.token() }, { [name]: rows[at][name].slice(2) }, { extra: make.token() }, { done: true }]);
    splice(bob, 1);
    splice(bob, 0, { ...rows[at], ...make.of([change, {}]) });
    const last = make.below(2) ? bob : open(schema, bob);
    splice(last, 1, { ...last.snapshot().x.rows[at], ...change });
    meet(ann, last);

    const [before, others] = [ann.snapshot(), rows.toSpliced(at, 1)];
    const edited = (field) => rows.with(at, { ...rows[at], [field]: make.token() });
    const form = make.of([edited("note"), edited(make.of(names)), others, ...(at === 0 ? [[...others, rows[0]]] : [])]);
    const told = (await reportsOf(ann, () => ann.assign({ x: { rows: form } }, { base }))).filter(({ local }) => !local);
    counts[told.at(-1)?.kind ?? "left"]++;
    for (const conflict of told) ann.writeAgain(structuredClone(conflict));
    const expected = told.at(-1)?.kind === "removed" ? [...others, before.x.rows[at]] : before.x.rows;
    assert.deepEqual(ann.snapshot().x.rows, expected);
    disposeAll();
  });
  assert.ok(Object.values(counts).every((count) => count > 0), JSON.stringify(counts));
});

test("a base that went through JSON never edits a row that came later", () =>
  forSeeds(400, async (make) => {
    const row = () => ({ name: make.token(), count: make.below(3), unit: make.of(["kg", "m", "l"]) });
    const fields = { name: make.of([t.text(), t.lwwRegister()]), count: make.of([t.counter(), t.lwwRegister()]), unit: t.lwwRegister() };
    const type = make.of([t.struct({ rows: t.wholeList(t.struct(fields)) }), t.struct({ rows: t.list(t.struct(fields)) }), t.wholeJson(), t.json()]);
    const [rows, added] = [make.some(row, 1), make.some(row, 1)];
    const replace = (x) => {
      const at = make.below(rows.length);
      x.assign({ rows: x.snapshot().rows.toSpliced(at, 1) });
      x.assign({ rows: x.snapshot().rows.toSpliced(at, 0, ...added) });
    };
    const { x } = await story(type, { rows }, replace, (base) => ({ rows: base.rows.map((it) => ({ ...it, count: 9 })) }), throughJson);
    assert.deepEqual(x.snapshot().rows.filter(({ count }) => count !== 9), added);
    disposeAll();
  }));

test("a base from JSON follows the true identity of each row, also if a similar one has taken its place", async () => {
  const counts = { edited: 0, replaced: 0 };
  await forSeeds(500, async (make) => {
    const [names, kind] = [[..."abcd"], make.of(["wholeList", "list", "wholeJson", "json"])];
    const fields = Object.fromEntries([...names, "note"].map((name) => [name, make.of([t.text(), t.lwwRegister()])]));
    const type = /json/i.test(kind) ? t[kind]() : t.struct({ rows: t[kind](t.struct(fields)) });
    const rows = make.some(() => ({ ...Object.fromEntries(names.map((name) => [name, make.token()])), note: "" }), 1);
    const [at, isReplaced, typed] = [make.below(rows.length), make.below(2) === 0, make.token()];
    // Bob changes one or two fields. In a row of his own, the first has its value from the start.
    const [first, second] = [0, 1].map(() => names.splice(make.below(names.length), 1)[0]);
    const edit = (x) => {
      const put = (...row) => x.assign({ rows: x.snapshot().rows.toSpliced(at, 1, ...row) });
      const change = (name) => put({ ...x.snapshot().rows[at], [name]: make.token() });
      if (isReplaced) {
        put();
        x.assign({ rows: x.snapshot().rows.toSpliced(at, 0, { ...rows[at], [first]: make.token() }) });
      } else change(first);
      if (make.below(4)) change(second);
    };
    const fill = (base) => ({ rows: base.rows.with(at, { ...base.rows[at], note: typed }) });
    const { x, before, told } = await story(type, { rows }, edit, fill, throughJson);
    const expected = isReplaced ? before.rows : before.rows.with(at, { ...before.rows[at], note: typed });
    assert.deepEqual([x.snapshot().rows, told.map(({ written }) => written.note)], [expected, isReplaced ? [typed] : []]);
    counts[isReplaced ? "replaced" : "edited"]++;
    disposeAll();
  });
  assert.ok(counts.edited > 0 && counts.replaced > 0);
});

test("a base from JSON finds a row that its creator has edited since", async () => {
  const type = t.wholeList(t.struct({ a: t.lwwRegister(), b: t.text(), c: t.lwwRegister(), note: t.text() }));
  for (const change of [{ a: "Rice" }, { b: "black tea" }, { c: "Bob" }]) {
    const { root } = open({ rows: type });
    const row = root.rows.push({ a: "Tea", b: "green tea", c: "Ann" });
    const base = throughJson(root.rows);
    row.assign(change);
    root.rows.assign([{ ...base[0], note: "today" }], { base });
    assert.deepEqual(root.rows.snapshot(), [{ ...base[0], ...change, note: "today" }]);
  }
});

test("a base that went through JSON still finds the rows that others have edited", async () => {
  const type = t.wholeList(t.struct({ title: t.text(), owner: t.lwwRegister(), body: t.richText(), steps: t.wholeList(t.text()) }));
  const rows = ["Tea", "Milk"].map((title) => ({ title, owner: `${title} buyer`, body: `About ${title}`, steps: ["a", "b"] }));
  const edit = (x) => (x.at(0).owner.set("Bob"), x.at(0).steps.insert(0, "first"), x.insert(0, { title: "Rice" }));
  const { x, told } = await story(type, rows, edit, (base) => base.map((row) => ({ ...row, title: `${row.title}!` })), throughJson);
  assert.deepEqual([x.snapshot().map(({ title, owner }) => `${title} ${owner}`), told], [["Rice undefined", "Tea! Bob", "Milk! Milk buyer"], []]);
});

const cards = (type) => t.wholeMap(t.struct({ part: type }));
const inCard = (type, data, edit) => [cards(type), { k: { part: data } }, (x) => edit(x.get("k").part), () => ({}), "removed"];
const nodes = { root: ["a", "b", "c"].map((data) => ({ data })) };
const idAt = (tree, index) => tree.snapshot().root[index].id;

for (const [name, [type, data, edit, fill, kind], author] of [
  ["an overwritten register", [t.lwwRegister(), "old", (x) => x.set("Bob's"), () => "Ann's", "overruled"], "Bob"],
  ["a number that both have corrected", [t.counter(), 11, (x) => x.assign(7), () => 7, "overruled"]],
  ["a count beside a correction", [t.pnCounter(), 0, (x) => x.increment(2), () => 7, "overruled"], "Bob"],
  ["a word that both have replaced", [t.text(), "Draft", (x) => x.update("Budget"), () => "Plan", "overruled"], "Bob"],
  ["a word of a rich text that both have replaced", [t.richText(), "Draft", (x) => x.assign("Budget"), () => "Plan", "overruled"], "Bob"],
  ["a number in a rich text that both have extended", [t.richText(), "10 kg", (x) => x.insert(1, "1"), () => "100 kg", "overruled"]],
  ["a cleared register", [t.lwwRegister(), "old", (x) => x.clear(), () => "Ann's", "overruled"]],
  ["a value of an mvRegister", [t.mvRegister(), ["old"], (x) => x.set("Bob's"), () => [], "overruled"], "Bob"],
  ["a value of an lwwMap", [t.lwwMap(), { a: 1, b: 1 }, (x) => x.set("a", 2), () => ({ a: 3, b: 1 }), "overruled"], "Bob"],
  ["a deleted key", [t.lwwMap(), { a: 1 }, (x) => x.delete("a"), () => ({ a: 3 }), "overruled"]],
  ["a key that both have added", [t.wholeMap(t.text()), {}, (x) => x.set("k", "Bob's"), () => ({ k: "Ann's" }), "overruled"], "Bob"],
  ["an object that a number replaces", [t.wholeJson(), { a: { b: 1 } }, (x) => x.setIn(["a", "c"], 2), () => ({ a: 3 }), "overruled"], "Bob"],
  ["a flag in a removed card", inCard(t.ewFlag(), true, (flag) => flag.disable())],
  ["a count in a removed card", inCard(t.counter(), 0, (counter) => counter.increment(2)), "Bob"],
  ["an element in a removed card", inCard(t.orSet(), [1], (set) => set.add(2)), "Bob"],
  ["a word in a removed card", inCard(t.text(), "Buy tea", (text) => text.insert(4, "green ")), "Bob"],
  ["a mark in a removed card", inCard(t.richText(), "Buy tea", (text) => text.assign([{ content: [{ text: "Buy tea", marks: { bold: true } }] }]))],
  ["a move in a removed card", inCard(t.tree(t.text()), nodes, (tree) => tree.move(idAt(tree, 0), idAt(tree, 1)))],
  ["a move of an item", [t.wholeList(t.text()), [..."abcde"], (x) => x.move(0, 2), () => [..."bcdea"], "moved"]],
  ["a move in JSON", [t.wholeJson(), { a: [..."abcde"] }, (x) => x.setIn(["a"], [..."bcade"]), () => ({ a: [..."bcdea"] }), "moved"]],
  ["a move of a node", [t.tree(t.text()), nodes, (x) => x.move(idAt(x, 0), idAt(x, 1)), ({ root: [a, b, c] }) => ({ root: [b, c, a] }), "moved"]],
  ["a block's attribute", [t.richText(), "Tea", (x) => x.assign([{ attrs: { level: 2 }, content: "Tea" }]), () => [{ attrs: { level: 1 }, content: "Tea" }], "overruled"]],
]) {
  test(`${name} is reported, and comes back`, async () => {
    const { ann, bob, x, before, told } = await story(type, data, edit, fill);
    assert.deepEqual(told.map((it) => [it.kind, it.local, it.author, it.replica]), [[kind, false, author, author ? bob.replicaId : ""]]);
    assert.notDeepEqual(x.snapshot(), before);
    ann.writeAgain(told[0]);
    assert.deepEqual(bare([x]), bare([before]));
  });
}

test("deletions within a removed card, and edits beside the form's, are no conflict", async () => {
  for (const given of [
    inCard(t.text(), "Buy green tea", (text) => text.delete(4, 6)),
    inCard(t.richText(), "Buy green tea", (text) => text.delete(4, 6)),
    inCard(t.orSet(), [1, 2], (set) => set.delete(2)),
    [t.wholeMap(t.text()), {}, (x) => x.set("k", "same"), () => ({ k: "same" })],
    [t.wholeList(t.text()), [..."abcde"], (x) => x.move(0, 2), () => [..."abcd"]],
    [t.text(), "one two", (x) => x.insert(0, "zero "), () => "one six"],
    [t.richText(), "one two", (x) => x.insert(0, "zero "), () => "one six"],
  ]) {
    assert.deepEqual((await story(...given.slice(0, 4))).told, []);
  }
});

test("what was typed into a rich text since the base is shown or reported", async () => {
  let reports = 0;
  await forSeeds(120, async (make) => {
    const table = (cells) => ({ content: [{ rows: cells.map((blocks) => ({ cells: [{ blocks }] })) }] });
    const [cells, lines] = [make.some(make.token, 2), make.some(make.token, 1).map((content) => ({ content }))];
    const typeInto = (flow) => flow.insert(`${flow}`.startsWith("\n") ? 3 : 2, make.token());
    const type = (x) => typeInto(make.of([x, x.tables()[0].cell(make.below(cells.length), 0)]));
    const fill = () => [...lines.slice(make.below(2)), ...make.of([[], [table(cells.toSpliced(make.below(cells.length), 1))]])];
    const { ann, x, before, told } = await story(t.richText(), [...lines, table(cells)], type, fill);
    const typed = without(tokensOf(before), tokensOf([lines, cells]));
    assert.equal(told.length, without(typed, tokensOf(x)).length);
    for (const conflict of told) ann.writeAgain(make.of([conflict, structuredClone(conflict)]));
    assert.deepEqual(without(typed, tokensOf(x)), []);
    reports += told.length;
    disposeAll();
  });
  assert.ok(reports > 3, `${reports} reports`);
});

test("a base from JSON does not take a new row that resembles a removed one for that", async () => {
  const row = t.struct({ title: t.lwwRegister(), body: t.lwwRegister(), done: t.ewFlag() });
  const doc = createDoc({ schema: { rows: t.wholeList(row) }, documentId: "d" });
  const { rows } = doc.root;
  rows.assign([{ title: "Call Ann", body: "about the invoice" }, { title: "Shop", body: "for milk" }]);
  const [base, reports] = [JSON.parse(JSON.stringify(rows.snapshot())), []];
  doc.onConflict(({ kind }) => reports.push(kind));
  rows.remove(0);
  rows.push({ title: "Call", body: "about the invoice" });
  rows.at(1).title.set("Call Bob");
  rows.assign(base.with(0, { ...base[0], done: true }), { base });
  await sleep(0);
  assert.deepEqual([rows.snapshot().map(({ done }) => done), reports], [[false, false], ["removed"]]);
});

for (const container of ["wholeList", "list", "wholeMap", "tree"]) {
  test(`reports of a form bring back a card of a ${container} that was removed after the save, once and whole`, async () => {
    const card = t.struct({ title: t.lwwRegister(), note: t.text(), steps: t.wholeList(t.struct({ text: t.lwwRegister() })) });
    const doc = createDoc({ schema: { cards: t[container](card) }, documentId: "d" });
    const { cards } = doc.root;
    const data = { title: "Tea", note: "green", steps: [{ text: "boil" }, { text: "pour" }] };
    cards.assign({ wholeMap: { a: data }, tree: { root: [{ data }] } }[container] ?? [data]);
    const idOf = () => (container === "wholeMap" ? "a" : container === "tree" ? cards.snapshot().root[0].id : cards.ids()[0]);
    const shown = container === "wholeMap" || container === "tree" ? cards.get(idOf()) : cards.at(0);
    const [base, reports] = [shown.snapshot(), []];
    doc.onConflict((conflict) => reports.push(conflict));
    shown.title.set("Bob's tea");
    shown.steps.at(1).text.set("Bob pours");
    shown.assign({ ...base, title: "Ann's tea", steps: base.steps.with(1, { text: "Ann pours" }) }, { base });
    await until(() => reports.length === 2);
    if (container === "wholeMap") cards.delete("a");
    else cards.remove(idOf());
    for (const report of reports) doc.writeAgain(structuredClone(report));
    const all = container === "tree" ? cards.snapshot().root.map((node) => node.data) : Object.values(cards.snapshot());
    assert.deepEqual(all, [{ title: "Bob's tea", note: "green", steps: [{ text: "boil" }, { text: "Bob pours" }] }]);
  });
}

test("after a reload, a form's report brings its removed card back with the reported edit", async () => {
  const options = { schema: { cards: t.wholeList(t.struct({ title: t.lwwRegister() })) }, documentId: "d" };
  const doc = createDoc(options);
  const card = doc.root.cards.push({ title: "Tea" });
  const base = card.snapshot();
  card.title.set("Bob's tea");
  const [report] = await reportsOf(doc, () => card.assign({ title: "Ann's tea" }, { base }));
  doc.root.cards.remove(0);
  const reloaded = createDoc({ ...options, initial: doc.encode() });
  reloaded.writeAgain(report);
  assert.deepEqual(reloaded.snapshot(), { cards: [{ title: "Bob's tea" }] });
});

const CARD = t.struct({ title: t.lwwRegister(), body: t.richText(), steps: t.wholeList(t.text()) });
const holding = (container, data) => ({ wholeMap: { a: data }, tree: { root: [{ data }] } })[container] ?? [data];
const firstOf = (container, field) => (container === "wholeMap" ? field.get("a") : container === "tree" ? field.get(idAt(field, 0)) : field.at(0));

for (const container of ["wholeList", "list", "wholeMap", "tree"]) {
  test(`a save in a removed card of a ${container} throws, and its report brings back the whole card and column`, async () => {
    const schema = { columns: t.wholeList(t.struct({ name: t.text(), cards: t[container](CARD) })) };
    const board = (title) => ({ columns: [{ name: "Week", cards: holding(container, { title, body: "green", steps: ["boil"] }) }] });
    const removals = { card: (columns) => columns.at(0).cards.assign({ wholeMap: {}, tree: { root: [] } }[container] ?? []), column: (columns) => columns.remove(0) };
    for (const gone of [["card"], ["column"], ["card", "column"]]) {
      for (const isOnField of [false, true]) {
        const [ann, expected, told] = [open(schema), open(schema), []];
        ann.assign(board("Tea"));
        expected.assign(board("Ann's tea"));
        ann.onConflict((conflict) => told.push(conflict));
        const [bob, card] = [open(schema, ann), firstOf(container, ann.root.columns.at(0).cards)];
        const [field, form] = isOnField ? [card.title, "Ann's tea"] : [card, { title: "Ann's tea" }];
        const base = field.snapshot();
        for (const what of gone) {
          removals[what](bob.root.columns);
          meet(ann, bob);
        }
        for (const data of [base, form]) assert.throws(() => field.assign(data, { base }), { code: "OUT_OF_RANGE" });
        await sleep(0);
        assert.deepEqual(told.map(({ kind, local }) => [kind, local]), [["removed", true]]);
        const [history, before] = [ann.undo(), bare(ann)];
        ann.writeAgain(structuredClone(told[0]));
        meet(ann, bob);
        assert.deepEqual([bare(bob), bob.conflicts()], [bare(expected), []], `${gone} ${isOnField}`);
        history.undo();
        assert.deepEqual(bare(ann), before);
      }
    }
  });
}

for (const container of ["list", "map", "tree"]) {
  test(`a removed card of a ${container} shows once if the report of a form and that of an edit both bring it back`, async () => {
    const schema = { cards: t[container](t.struct({ note: t.text(), due: t.lwwRegister(), body: t.richText() })) };
    const kind = container === "map" ? "wholeMap" : container;
    const ann = open(schema);
    ann.assign({ cards: holding(kind, { note: "Tea", due: "Monday", body: "green" }) });
    const [bob, expected, { cards }] = [open(schema, ann), open(schema), ann.root];
    const [toAnn, toBob, base] = [[], [], cards.snapshot()];
    ann.onConflict((conflict) => toAnn.push(conflict));
    bob.onConflict((conflict) => toBob.push(conflict));

    // The form changes the note and clears the date.
    const [id, card] = container === "tree" ? [base.root[0].id, base.root[0].data] : Object.entries(base)[0];
    const data = { ...card, note: "Tea today", due: undefined };
    cards.assign({ map: {}, tree: { root: [] } }[container] ?? []);
    firstOf(kind, bob.root.cards).note.insert(0, "Buy ");
    bob.merge(ann.encode());
    cards.assign(container === "tree" ? { root: [{ id, data }] } : holding(kind, data), { base });
    await until(() => toAnn.length > 0 && toBob.length > 0);

    ann.writeAgain(structuredClone(toAnn[0]));
    assert.equal(firstOf(kind, cards).due.snapshot(), undefined);
    bob.writeAgain(toBob[0]);
    meet(ann, bob);

    // Bob has restored the date, without having seen that Ann cleared it.
    expected.assign({ cards: holding(kind, { note: "Buy Tea today", due: "Monday", body: "green" }) });
    assert.deepEqual(bare(ann), bare(expected));
  });
}

test("an item that was empty at its removal shows once if two forms bring it back", async () => {
  const schema = { notes: t.list(t.text()) };
  const ann = open(schema);
  ann.root.notes.push("");
  const bob = open(schema, ann);
  for (const [doc, typed] of [[ann, "Tea"], [bob, "Milk"]]) {
    const [{ notes }, told] = [doc.root, []];
    const base = notes.snapshot();
    doc.onConflict((conflict) => told.push(conflict));
    const note = notes.at(0);
    notes.remove(0);
    assert.throws(() => note.assign(typed, { base: base[0] }), { code: "OUT_OF_RANGE" });
    await until(() => told.length > 0);
    doc.writeAgain(told[0]);
  }
  meet(ann, bob);
  assert.match(ann.snapshot().notes.join(), /^(TeaMilk|MilkTea)$/);
});

for (const kind of ["wholeJson", "json"]) {
  test(`a form's report in ${kind} brings back the removed objects around it, whole if a listener saw them go`, async () => {
    for (const listens of [true, false]) {
      const data = (title) => ({ board: { name: "Week", cards: [{ title, note: "green" }] } });
      const { ann, x, told } = await story(t[kind](), data("Tea"), (json) => json.assign(data("Bob's")), () => data("Ann's"));
      if (listens) ann.onConflict(() => {});
      x.assign({});
      ann.writeAgain(told[0]);
      assert.deepEqual(x.snapshot(), listens ? data("Bob's") : { board: { cards: [{ title: "Bob's" }] } });
    }
  });
}

for (const kind of ["map", "wholeMap", "list", "wholeList"]) {
  test(`an item of a ${kind} that a form has removed comes back with all siblings of its mvRegister`, async () => {
    const [schema, isMap] = [{ x: t[kind](t.struct({ day: t.mvRegister() })) }, /map/i.test(kind)];
    const dayOf = ({ root: { x } }) => (isMap ? x.get("a") : x.at(0)).day;
    const ann = open(schema);
    ann.assign({ x: isMap ? { a: { day: ["old"] } } : [{ day: ["old"] }] });
    const [base, others] = [ann.snapshot(), [open(schema, ann), open(schema, ann)]];
    others.forEach((other, nth) => dayOf(other).set(`day ${nth}`));
    for (const other of others) ann.merge(other.encode());
    const before = ann.snapshot();
    const [report] = await reportsOf(ann, () => ann.assign({ x: isMap ? {} : [] }, { base }));
    ann.writeAgain(report);
    assert.deepEqual([ann.snapshot(), dayOf(ann).snapshot().length], [before, 2]);
  });
}
