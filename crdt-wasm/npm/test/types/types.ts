// Compiled, never run: each line below a `@ts-expect-error` has to be refused, and every other one to be taken.
import { createDoc, CrdtError, type CrdtErrorCode, type Field, type LargeSnapshot, openDoc, type Snapshot, t, type Value } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";

const isNumber = (value: Value): value is number => typeof value === "number";

const schema = {
  visits: t.gCounter(),
  stock: t.pnCounter({ key: "inventory" }),
  seats: t.boundedCounter(),
  open: t.ewFlag(),
  closed: t.dwFlag(),
  title: t.lwwRegister<string>(),
  price: t.mvRegister({ check: isNumber }),
  tags: t.orSet<"a" | "b">(),
  banned: t.rwSet<string>(),
  seen: t.gSet<{ x: number; y: number }>(),
  names: t.lwwMap<string>(),
  body: t.text(),
  todo: t.list(t.struct({ title: t.lwwRegister<string>(), notes: t.list(t.text()) })),
  rows: t.map(t.ewFlag(), { keys: "number" }),
  shelf: t.growMap(t.boundedCounter()),
  theme: t.struct({ dark: t.ewFlag(), size: t.pnCounter() }),
  cart: t.map(t.struct({ quantity: t.counter(), note: t.mvRegister<string>(), more: t.map(t.orSet<number>()), last: t.lwwMap<number>(), text: t.text() })),
};
const doc = createDoc({ schema, documentId: "d" });
const { root } = doc;

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
const same = <A, B>(_: Same<A, B>): void => {};

// The schema says which maps are large.
const large = createDoc({
  schema: {
    rows: t.map(t.ewFlag(), { keys: "number", large: true }),
    shelf: t.growMap(t.map(t.text()), { large: true }),
    names: t.lwwMap<string>({ large: true }),
  },
}).snapshot();
same<typeof large.rows, LargeSnapshot<number, boolean>>(true);
same<typeof large.shelf, LargeSnapshot<string, { readonly [key: string]: string }>>(true);
large.names satisfies ReadonlyMap<string, string>;
// @ts-expect-error: it is no plain object
large.names["ada"];

// What is inferred.
same<
  ReturnType<typeof doc.snapshot>,
  {
    readonly visits: number | bigint;
    readonly stock: number | bigint;
    readonly seats: number | bigint;
    readonly open: boolean;
    readonly closed: boolean;
    readonly title: string | undefined;
    readonly price: readonly number[];
    readonly tags: readonly ("a" | "b")[];
    readonly banned: readonly string[];
    readonly seen: readonly { x: number; y: number }[];
    readonly rows: { readonly [key: number]: boolean };
    readonly shelf: { readonly [key: string]: number | bigint };
    readonly names: { readonly [key: string]: string };
    readonly body: string;
    readonly todo: readonly { readonly title: string | undefined; readonly notes: readonly string[] }[];
    readonly theme: { readonly dark: boolean; readonly size: number | bigint };
    readonly cart: {
      readonly [key: string]: {
        readonly quantity: number | bigint;
        readonly note: readonly string[];
        readonly more: { readonly [key: string]: readonly number[] };
        readonly last: { readonly [key: string]: number };
        readonly text: string;
      };
    };
  }
>(true);
same<ReturnType<typeof doc.snapshot>, Snapshot<typeof schema>>(true);
same<typeof root.title.value, string | undefined>(true);
same<ReturnType<typeof root.names.get>, string | undefined>(true);
same<ReturnType<typeof root.rows.keys>, readonly number[]>(true);
same<ReturnType<typeof root.cart.keys>, readonly string[]>(true);
same<ReturnType<typeof root.todo.push>["id"], string>(true);
for (const item of root.todo) item.notes.push((note) => note.insert(0, item.title.value ?? ""));
same<typeof root.visits.value, number>(true);
same<typeof root.visits.valueBigInt, bigint>(true);
same<(typeof root.price.values)[number]["value"], number>(true);
const field: Field<readonly string[]> = root.cart.get("k").note;
const stop: () => void = root.body.onSplice(([first], { local }) => local || root.body.apply([first ?? { retain: 1 }]));
const receipt = doc.edit(() => root.tags.has("a"));
same<typeof receipt.value, boolean>(true);
const bytes: Uint8Array<ArrayBuffer> = doc.encode();
const code: CrdtErrorCode = new CrdtError("SCHEMA", "").code;

// The code is a closed list.
switch (code) {
  case "NOT_READY": case "DISPOSED": case "POISONED": case "WASM_BLOCKED": case "BAD_BYTES": case "UNSUPPORTED_FORMAT":
  case "TOO_LARGE": case "BAD_VALUE": case "OUT_OF_RANGE": case "SCHEMA": case "WRONG_DOCUMENT": case "ASYNC_EDIT":
  case "NOT_YET": case "UNKNOWN": case "UNAVAILABLE": case "STORAGE": case "STORE_STALLED": case "UNAUTHORIZED": case "PLATFORM":
    break;
  default: {
    const none: never = code;
    throw none;
  }
}

// A document with a store hands out what is stored.
const stored = await openDoc({ schema, documentId: "d", store: memoryStore(), links: [portPair()[0]] });
const later: Promise<Uint8Array<ArrayBuffer>> = stored.encode();
await using _stored = stored;
using _doc = doc;

// What may not be written.
// @ts-expect-error a number is no tag
root.tags.add(3);
// @ts-expect-error this text is no tag
root.tags.add("c");
// @ts-expect-error the title is a text
root.title.set(1);
// @ts-expect-error a set that grows has no removal
root.seen.delete({ x: 1, y: 2 });
// @ts-expect-error a counter that goes up has no way down
root.visits.decrement();
// @ts-expect-error a bounded counter may refuse
root.seats.decrement();
// @ts-expect-error the keys of this map stay
root.shelf.delete("tea");
// @ts-expect-error a map whose keys can be removed holds none whose keys stay
t.map(t.growMap(t.ewFlag()));
// @ts-expect-error a text takes strings
root.body.insert(0, 1);
// @ts-expect-error no step along a text is called like that
root.body.apply([{ keep: 1 }]);
// @ts-expect-error items can be removed, which running totals cannot
t.list(t.pnCounter());
// @ts-expect-error there may be no such item
root.todo.at(0).title;
// @ts-expect-error there is no such field
root.nothing;
// @ts-expect-error what is read is not to be written
root.title.value = "x";
// @ts-expect-error snapshots are frozen
doc.snapshot().tags.push("a");
// @ts-expect-error snapshots are frozen
doc.snapshot().theme.dark = true;
// @ts-expect-error fields of the root are not to be replaced
root.title = root.title;
// @ts-expect-error a count may be a bigint
const n: number = doc.snapshot().visits;
// @ts-expect-error there may be no title
root.title.value.length;
// @ts-expect-error running totals cannot live under a key that can be removed
t.map(t.pnCounter());
// @ts-expect-error nor inside a struct there
t.map(t.struct({ a: t.ewFlag(), b: t.gCounter() }));
// @ts-expect-error nor inside a map there
t.map(t.map(t.dwFlag()));
// @ts-expect-error functions are no values
t.lwwRegister<() => void>();
// @ts-expect-error `undefined` is no value
t.orSet<string | undefined>();
// @ts-expect-error dates are no values
t.mvRegister<Date>();
// @ts-expect-error keys are texts
root.cart.get(1);
// @ts-expect-error these names are texts
root.names.set("k", 1);
// @ts-expect-error there may be none
root.names.get("k").length;
// @ts-expect-error and here numbers
root.rows.get("1");
// @ts-expect-error there are no such keys
t.map(t.ewFlag(), { keys: "bytes" });
createDoc({ schema });
// @ts-expect-error what is kept has a name
openDoc({ schema, store });
// @ts-expect-error a document has a schema
createDoc({ documentId: "d" });
// @ts-expect-error a name is no field type
createDoc({ documentId: "d", schema: { a: "counter" } });
const asked = await doc.readAt(["bounded", "quorum"], { ms: 5, within: 5 }, () => [...root.tags]);
const tags: string[] = asked.value;
const age: number | null = asked.ageMs;
const by: readonly string[] = (await doc.session().edit(() => 1, { within: 5 }).then((edit) => edit.acked(2, { within: 5 }))).by;
// @ts-expect-error each call that waits has a time
doc.readAt("quorum", {}, () => 1);
// @ts-expect-error there is no such level
doc.readAt("strong", { within: 5 }, () => 1);
const bank = createDoc({ schema: { accounts: t.red(t.map(t.counter())), owners: t.growMap(t.red(t.lwwRegister<string>())), seats: t.boundedCounter() } });
(await bank.commit(() => bank.root.accounts.get("ada").value, { within: 5 })) satisfies number;
(await bank.session().commit(() => bank.snapshot().owners["ada"], { within: 5 })) satisfies string | undefined;
(await bank.readAt(["linearizable", "sequential"], { within: 5 }, () => 1)).achieved.includes("linearizable");
(await bank.rights(bank.root.seats, 1, { within: 5 })) satisfies boolean;
(await new CrdtError("UNKNOWN", "").outcome?.({ within: 5 })) satisfies boolean | undefined;
// @ts-expect-error a commit has a time
bank.commit(() => 1);
// @ts-expect-error a red field keeps its type
bank.root.owners.get("ada").set(1);
// @ts-expect-error an edit could remove it there
t.map(t.struct({ owner: t.red(t.lwwRegister()) }));
// @ts-expect-error only a bounded counter has rights
bank.rights(bank.root.accounts.get("ada"), 1, { within: 5 });
// @ts-expect-error there is no such code
new CrdtError("NOPE", "");
// @ts-expect-error this promises bytes
const now: Uint8Array = stored.encode();
// @ts-expect-error nothing inside is shown
doc.inside;
// @ts-expect-error nothing inside is shown
root.title.core;

export { age, by, bytes, field, later, n, now, stop, tags };

const { outline } = createDoc({ schema: { outline: t.tree(t.struct({ title: t.text(), done: t.ewFlag() })) } }).root;
outline.create(outline.create("root", { title: "a" }).id, (node) => node.done.enable(), 0);
outline.assign({ root: [...outline.snapshot().bin, { data: { done: true }, children: [{}] }] });
// @ts-expect-error: no such field
outline.assign({ root: [{ data: { titel: "a" } }] });

// Plain data is checked like snapshots, but a struct may leave fields out.
const plainCard = t.struct({ title: t.lwwRegister<string>(), size: t.lwwRegister<{ x: number; y: number }>(), tags: t.orSet<string>() });
const plainDoc = createDoc({ schema: { cards: t.wholeList(plainCard), named: t.wholeMap(plainCard, { large: true }), any: t.json(), look: t.json<{ dark?: boolean }>() } });
plainDoc.root.cards.push({ title: "tea" }).assign({ tags: ["x"] });
plainDoc.root.cards.push((item) => item.title.set("tea"));
plainDoc.root.named.set("a", { title: "tea" }).tags.add("x");
plainDoc.assign({ ...plainDoc.snapshot(), any: { a: [1, null] }, look: { dark: true } }, { base: plainDoc.snapshot() });
// @ts-expect-error: no such field
plainDoc.root.cards.push({ titel: "tea" });
// @ts-expect-error: the value of a register is complete
plainDoc.assign({ named: { a: { size: { x: 1 } } } });
// @ts-expect-error: not JSON
plainDoc.root.any.assign({ a: new Date() });
// @ts-expect-error: cannot be removed
t.wholeMap(t.pnCounter());

{
  const { createDoc, idsOf, migrate, t } = await import("crdt-wasm");
  const [a, b] = [{ todos: t.wholeList(t.lwwRegister<string>()) }, { ids: t.wholeList(t.text()) }];
  const doc = createDoc({ schema: { count: t.counter() } });
  migrate(doc, { name: "ids", from: a, into: b, to: ({ todos }) => ({ ids: idsOf(todos) }) });
  migrate(doc, { name: "count", from: b, to: ({ ids }) => ({ count: ids.length }) });
  // @ts-expect-error The schema has no such field.
  migrate(doc, { name: "ids", from: a, to: ({ todos }) => ({ ids: idsOf(todos) }) });
}
