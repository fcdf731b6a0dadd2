// Every public operation of every field type. A row has the name of its type in `t`, and:
//   type         the field
//   grow(f, n)   makes it larger by one, if it has a size
//   churn(f, n)  edits it, and leaves its size as it was
//   operations   by the name of the member; a remark may follow after a space
// `n` is a new number each time. An operation is a function `(f, n, prepared)`, or an object:
//   run          that function
//   before       prepares it, and is not counted
//   growsWith    the axes with which it may grow, in proportion and no faster
//   empties      it leaves nothing of the field, so it runs last
import { t } from "./meter.mjs";

/** Its answer, or what it changes, is the whole field. */
const whole = (run) => ({ run, growsWith: ["size"] });
const clear = { ...whole((f) => f.clear()), empties: true };
const getters = (...names) => Object.fromEntries(names.map((name) => [name, (f) => f[name]]));
const key = (n) => `key ${n}`;
const middle = (f) => f.length >> 1;

/** Adds what all fields have. Each read comes after an edit, so that no answer is ready. */
function row(type, { grow, churn }, operations) {
  const common = { path: (f) => f.path, snapshot: (f) => f.snapshot(), toJSON: (f) => f.toJSON(), subscribe: (f) => f.subscribe(() => {})() };
  const assign = { ...whole((f, _, data) => f.assign(data)), before: (f) => structuredClone(f.title ? { title: 0 } : f.toJSON()) };
  return { type, grow, churn, operations: { ...common, assign, ...operations } };
}

const increment = (f) => f.increment(50);
const decrement = (f) => f.decrement();
const counter = (type, more) => row(type, { churn: increment }, { ...getters("value", "valueBigInt"), increment, ...more });

const [enable, disable] = [(f) => f.enable(), (f) => f.disable()];
const flag = (type) =>
  row(type, { churn: (f) => f.set(!f.value) }, {
    ...getters("value"),
    enable: { before: disable, run: enable },
    disable: { before: enable, run: disable },
    set: { before: disable, run: (f) => f.set(true) },
  });

const write = (f, n) => f.set(n);
const register = (type, more) => row(type, { churn: write }, { set: write, clear: (f) => f.clear(), ...more });

const add = (f, n) => f.add(key(n));
const remove = (f, n) => f.delete(key(n));
const toggle = (put) => (f) => remove(f, 0) || put(f, 0);
const collection = (put) => ({ ...getters("size"), has: { before: put, run: (f, n) => f.has(key(n)) }, iterator: whole((f) => [...f]) });
const removable = (put) => ({ delete: { before: put, run: remove }, clear });
const set = (type, churn, more) =>
  row(type, { grow: add, churn }, { ...collection(add), add, snapshot: whole((f) => f.snapshot()), toJSON: whole((f) => f.toJSON()), ...more });

const put = (f, n) => f.get(key(n)).set(n);
const putValue = (f, n) => f.set(key(n), n);
const map = (type, grow, churn, more) =>
  row(type, { grow, churn }, { ...collection(grow), keys: whole((f) => f.keys()), toJSON: whole((f) => f.toJSON()), ...more });

const scattered = (f, n) => (n * 7_919) % (f.length + 1);
const insertItem = (f, n, at = middle(f)) => f.insert(at, (item) => item.title.set(n));
const byId = (run) => ({ before: (f, n) => insertItem(f, n).id, run: (f, n, id) => run(f, id, n) });
const list = (type) =>
  row(type(t.struct({ title: t.lwwRegister() })), { grow: (f, n) => insertItem(f, n, scattered(f, n)), churn: (f, n) => f.remove(middle(f)) && insertItem(f, n) }, {
    ...getters("length"),
    ids: whole((f) => f.ids()),
    snapshot: whole((f) => f.snapshot()),
    toJSON: whole((f) => f.toJSON()),
    iterator: whole((f) => [...f]),
    at: (f, n) => f.at(middle(f)).title.set(n),
    get: byId((f, id, n) => f.get(id).title.set(-n)),
    indexOf: byId((f, id) => f.indexOf(id)),
    push: (f, n) => f.push((item) => item.title.set(n)),
    "push of plain data": (f, n) => f.push({ title: n }),
    "assign of an item": (f, n) => f.at(middle(f)).assign({ title: n }),
    insert: (f, n) => insertItem(f, n),
    remove: (f) => f.remove(middle(f)),
    "remove by id": byId((f, id) => f.remove(id)),
    insertAll: (f, n) => f.insertAll(middle(f), [{ title: n }, { title: -n }]),
    "remove a range": { before: (f, n) => f.insertAll(middle(f), [{ title: n }, { title: -n }]), run: (f) => f.remove(middle(f), 2) },
    move: (f) => f.move(1, middle(f)),
    "move by id": byId((f, id) => f.move(id, 1)),
    clear,
  });
const append = (f, n) => (f.snapshot().items ? f.setIn(["items", f.snapshot().items.length], { title: n }) : f.setIn(["items"], []));
/** The root has many children, and the bin few. A snapshot copies the siblings of what has changed. */
const binned = (f, n) => f.create("bin", { title: n }).id;
const onNode = (run) => ({ before: (f, n) => [binned(f, n), binned(f, n)], run: (f, n, [id, other]) => run(f, id, other, n) });
const tree = row(t.tree(t.struct({ title: t.lwwRegister() })), { grow: (f, n) => f.create("root", { title: n }), churn: (f, n) => f.remove(binned(f, n)) }, {
  ...getters("size"),
  ...Object.fromEntries(["has", "children", "parentOf", "indexOf", "topOf", "canMove", "move", "restore", "remove", "emptyBin"].map((name) => [name, onNode((f, id, other) => f[name](id, other))])),
  get: onNode((f, id, _, n) => f.get(id).title.set(-n)),
  create: (f, n) => f.create("root", { title: n }, 5),
  "move among many siblings": { before: (f) => f.create("root").id, run: (f, _, id) => f.move(id, "root", 5) },
  "indexOf among many siblings": { before: (f) => f.create("root").id, run: (f, _, id) => f.indexOf(id) },
  trash: { before: (f) => f.create("root").id, run: (f, _, id) => f.trash(id) },
  clear,
});

/** A rich text grows by blocks of one length, as an edit costs the blocks that it touches. */
function addBlock(f, n) {
  f.insert(f.length, "\nsome words");
  f.setBlock(f.length, { level: n % 3 });
  f.mark(f.length - 5, f.length, "bold");
}
const inTable = (run) => ({ before: (f) => f.insertTable(0, 2, 2), run: (_, __, table) => run(table) });

const json = (type) =>
  row(type, { grow: append, churn: (f, n) => f.setIn(["title"], n) }, {
    setIn: (f, n) => f.setIn(["items", 5, "title"], n),
    "setIn of a new object": (f, n) => f.setIn(["items", 5, key(n)], { tags: [n] }),
    deleteIn: (f) => f.deleteIn(["items", 5]),
  });

export const TABLE = {
  gCounter: counter(t.gCounter(), { "increment many times in one turn": (f) => Array.from({ length: 8 }, () => f.increment()) }),
  pnCounter: counter(t.pnCounter(), { decrement }),
  // It keeps each count, and `clear` removes them all.
  counter: counter(t.counter(), { decrement, clear: { ...clear, growsWith: ["writers", "history"] } }),
  boundedCounter: counter(t.boundedCounter(), { ...getters("rights"), tryDecrement: (f) => f.tryDecrement(), grant: (f) => f.grant("1".repeat(32), 1) }),
  ewFlag: flag(t.ewFlag()),
  dwFlag: flag(t.dwFlag()),
  lwwRegister: register(t.lwwRegister(), getters("value")),
  mvRegister: register(t.mvRegister(), { ...getters("values", "conflict"), resolve: (f, n) => f.resolve(() => n) }),
  gSet: set(t.gSet(), (f) => add(f, 0)),
  orSet: set(t.orSet(), toggle(add), removable(add)),
  rwSet: set(t.rwSet(), toggle(add), removable(add)),
  // Without `large`, the snapshot of a map is a new plain object, as `toJSON` is here.
  growMap: map(t.growMap(t.lwwRegister(), { large: true }), put, (f, n) => f.get(key(0)).set(n), { get: put }),
  map: map(t.map(t.lwwRegister(), { large: true }), put, toggle(put), { get: put, set: putValue, ...removable(put) }),
  lwwMap: map(t.lwwMap({ large: true }), putValue, toggle(putValue), { get: (f) => f.get(key(0)), set: putValue, ...removable(putValue) }),
  struct: row(t.struct({ title: t.lwwRegister(), rest: t.lwwMap({ large: true }) }), { grow: (f, n) => putValue(f.rest, n), churn: (f, n) => f.title.set(n) }, {
    ...getters("id", "rest"),
    title: (f, n) => f.title.set(n),
  }),
  text: row(t.text(), { grow: (f, n) => f.insert(scattered(f, n), "word"), churn: (f) => f.splice(middle(f), 1, "x") }, {
    ...getters("length"),
    toString: (f) => f.toString(),
    slice: (f) => f.slice(3, 9),
    insert: (f) => f.insert(middle(f), "x"),
    "insert at the end": (f) => f.insert(f.length, "x"),
    delete: (f) => f.delete(middle(f), 1),
    splice: (f) => f.splice(middle(f), 2, "yz"),
    apply: (f) => f.apply([{ retain: 1 }, { insert: "x" }, { retain: middle(f) }, { delete: 1 }]),
    update: whole((f, n) => f.update(`${n} ${f} ${n}`)),
    anchor: (f) => f.anchor(middle(f), "after"),
    resolve: { before: (f) => f.anchor(middle(f), "after"), run: (f, _, anchor) => f.resolve(anchor) },
    onSplice: (f) => f.onSplice(() => {})(),
    // It passes the places of removed text, of which a replica remembers a bounded number.
    clear: { ...clear, growsWith: ["size", "history"] },
  }),
  richText: row(t.richText(), { grow: addBlock, churn: (f, n) => f.setBlock(0, { level: n }) }, {
    ...getters("length"),
    toString: whole((f) => f.toString()),
    snapshot: whole((f) => f.snapshot()),
    toJSON: whole((f) => f.toJSON()),
    onSplice: whole((f) => f.onSplice(() => {})()),
    insert: (f) => f.insert(middle(f), "x"),
    "insert a block": (f) => f.insert(middle(f), "\n"),
    delete: (f) => f.delete(middle(f), 1),
    splice: (f) => f.splice(middle(f), 2, "yz"),
    mark: (f, n) => f.mark(middle(f), middle(f) + 9, "color", n),
    unmark: { before: (f) => f.mark(20, 25, "italic"), run: (f) => f.unmark(21, 24, "italic") },
    setBlock: (f, n) => f.setBlock(middle(f), { level: n }),
    insertEmbed: (f) => f.insertEmbed(30, "image"),
    setEmbed: (f, n) => f.setEmbed(30, { width: n }),
    insertTable: (f) => f.insertTable(0, 2, 2),
    "insertTable and type in a cell": inTable((table) => table.cell(1, 1).insert(0, "x")),
    "insertTable and add a row": inTable((table) => table.insertRows(1)),
    tables: whole((f) => f.tables()),
    anchor: (f) => f.anchor(middle(f), "after"),
    resolve: { before: (f) => f.anchor(middle(f), "after"), run: (f, _, anchor) => f.resolve(anchor) },
    // Its redo nearly doubles once, between 400 and 1,000 writers. It is flat below, and up to 4,000.
    clear: { ...clear, growsWith: ["size", "writers"] },
  }),
  list: list(t.list),
  tree,
  wholeMap: map(t.wholeMap(t.lwwRegister(), { large: true }), putValue, toggle(putValue), { get: { before: putValue, run: (f, n) => f.get(key(n)).set(0) }, set: putValue, ...removable(putValue) }),
  json: json(t.json()),
  wholeJson: json(t.wholeJson()),
};

/** Members of `t` that make no field of their own. */
export const MODIFIERS = ["red"];

export const NEVER_UNDONE = ["gCounter", "gSet", "boundedCounter"];
