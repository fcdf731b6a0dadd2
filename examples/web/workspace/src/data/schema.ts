// One document lists the pages, and each page is a document of its own.
import { type FieldOf, type SnapshotOf, type StoredDoc, t, type TreeNode } from "crdt-wasm";

/** Other clients may write any value. One that fails the check is not shown. */
const isString = (value: unknown): value is string => typeof value === "string";
const isTime = (value: unknown): value is number => typeof value === "number" && Math.abs(value) < 8e15;
const string = () => t.lwwRegister({ check: isString });

/** The ids of a node and of all that was below it, as seen by whoever moved it to the bin. */
export const binnedWith = t.orSet({ check: isString });

/** `key` names the page's document. */
const entry = t.struct({ key: string(), title: t.text(), isBoard: t.ewFlag(), binnedWith });

export const workspaceSchema = {
  pages: t.tree(entry),
  /** From an address to the key of a page. It is red: only a commit can change it. */
  addresses: t.red(t.lwwMap({ check: isString })),
};

/** `isSettled` says that somebody has resolved the thread with this message in view. */
const message = t.struct({ author: string(), text: string(), time: t.lwwRegister({ check: isTime }), isSettled: t.ewFlag() });
/** `key` is the id of its mark in the body. */
const thread = t.struct({ key: string(), quote: string(), isResolved: t.ewFlag(), messages: t.list(message) });
const card = t.struct({ title: t.text(), notes: t.text(), isColumn: t.ewFlag(), binnedWith });

export const pageSchema = {
  body: t.richText(),
  threads: t.list(thread),
  /** Columns at the root, and cards below them. */
  board: t.tree(card),
};

export type WorkspaceDoc = StoredDoc<typeof workspaceSchema>;
export type Pages = FieldOf<typeof workspaceSchema.pages>;
export type PageNode = TreeNode<SnapshotOf<typeof entry>>;
export type PageDoc = StoredDoc<typeof pageSchema>;
export type ThreadField = FieldOf<typeof thread>;
export type ThreadData = SnapshotOf<typeof thread>;
export type BoardField = FieldOf<typeof pageSchema.board>;
export type CardNode = TreeNode<SnapshotOf<typeof card>>;
