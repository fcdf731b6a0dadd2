// Reserved names of fields are type errors, and code that does not know the names still compiles.
import { createDoc, type FieldType, type Schema, type Struct, t } from "crdt-wasm";

/** Any removable type. */
type Item = Parameters<typeof t.wholeMap>[0];

const withId = t.struct({ id: t.lwwRegister<string>(), title: t.text() });

// @ts-expect-error: an item has an id itself
t.wholeList(withId);
// @ts-expect-error: an item has an id itself
t.list(withId);
// @ts-expect-error: a node has an id itself
t.tree(t.struct({ id: t.text() }));
// @ts-expect-error: a struct has a path itself
t.struct({ path: t.text() });
// @ts-expect-error: a struct has a snapshot itself
t.struct({ snapshot: t.text(), title: t.text() });
// @ts-expect-error: a struct has subscribe itself
t.struct({ subscribe: t.ewFlag() });

// These places reserve no such name.
const { root } = createDoc({
  schema: {
    path: t.text(),
    owner: withId,
    byName: t.wholeMap(withId),
    nested: t.wholeList(t.struct({ owner: withId })),
    values: t.wholeList(t.lwwRegister<{ id: string; path: string }>()),
    settings: t.wholeList(t.wholeJson<{ id: string }>()),
    counts: t.wholeList(t.wholeMap(t.counter())),
    renamed: t.wholeList(t.struct({ sku: t.lwwRegister<string>({ key: "id" }) })),
  },
});
root.owner.id.set("ada");
root.renamed.push({ sku: "tea" }).sku.set("green tea");

export const structOf = <S extends Schema>(fields: S) => t.struct(fields);
export const withTitle = <S extends Schema>(fields: S) => t.struct({ ...fields, title: t.text() });
export const listOf = <T extends Item>(item: T) => t.wholeList(item);
export const treeOf = <F, S>(item: FieldType<F, S, "removable">) => t.tree(item);
export const rowsOf = <S extends Schema>(fields: S) => t.wholeList(t.struct(fields));
export const removableRowsOf = <S extends Record<string, Item>>(fields: S) => t.wholeList(t.struct(fields));
export const textsOf = <K extends string>(fields: Record<K, ReturnType<typeof t.text>>) =>
  t.wholeList(t.struct(fields));
export const tasksOf = <T extends Item>(value: T) => t.wholeList(t.struct({ value, done: t.ewFlag() }));

declare const anyFields: Schema;
t.wholeList(t.struct(anyFields));
t.wholeList(t.struct(Object.fromEntries(["de", "en"].map((language) => [language, t.text()]))));
t.wholeList(t.struct({}));

export function docOf<S extends Schema>(fields: S): Struct<S> {
  return createDoc({ schema: { inner: t.struct(fields) } }).root.inner;
}
