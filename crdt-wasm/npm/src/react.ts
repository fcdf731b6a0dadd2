import { useEffect, useMemo, useState, useSyncExternalStore } from "react";

import { CrdtError } from "./base/errors.js";
import type { Field } from "./base/field.js";
import type { Value } from "./base/values.js";
import type { Achieved, Answer, Level, ReadOptions } from "./calls/level.js";
import type { DocOptions, MemoryDoc, StoredDoc } from "./document/doc.js";
import type { Presence } from "./document/presence.js";
import type { Documents } from "./documents.js";
import { previewOf } from "./documents/preview.js";
import type { Schema } from "./fields/schema.js";

/** Anything that you can read and subscribe to: a field, a document, a presence. */
export type Watched<V> = Pick<Field<V>, "snapshot" | "subscribe">;

/** Anything that has a status: a document, a link. */
export interface HasStatus<V> {
  readonly status: Watched<V>;
}

const START_SNAPSHOT = Symbol.for("crdt-wasm start snapshot");

/**
 * What a server drew, and what a page draws until React has taken over its HTML: the field as `initial` said, whatever arrived
 * since. Else React finds HTML that it would not have made, and throws it away.
 */
function startOf<V>(field: Watched<V>): () => V {
  return (field as { [START_SNAPSHOT]?: () => V })[START_SNAPSHOT] ?? field.snapshot;
}

/** Reads through a selection that is made once for each snapshot: with a new object each time React would render for ever. */
function selecting<V>(read: () => V, select: (snapshot: V) => unknown): () => unknown {
  let last: { snapshot: V; selected: unknown } | undefined;
  return () => {
    const snapshot = read();
    if (!last || last.snapshot !== snapshot) {
      const selected = select(snapshot);
      // A frozen array may be a snapshot, and so the `base` of an `assign`. It is passed on.
      last = { snapshot, selected: last && !Object.isFrozen(selected) && hasSameItems(last.selected, selected) ? last.selected : selected };
    }
    return last.selected;
  };
}

/** Objects do not count: an item of a list is the same object after an edit, and the component may read it. */
const hasSameItems = (one: unknown, other: unknown): boolean =>
  Array.isArray(one) && Array.isArray(other) && one.length === other.length && one.every((item, at) => Object(item) !== item && Object.is(item, other[at]));

const same = <V>(value: V): V => value;

/**
 * Returns the content of a field, or a part of it. The component renders again when that changes.
 *
 * ```tsx
 * const stock = useField(doc.root.stock);
 * const open = useField(doc, (all) => all.open);
 * ```
 *
 * @param select picks a part, or computes something from it. It is called once for each state of the field, so it may return new
 * objects. An array with the same strings or numbers as before causes no render. If the function is expensive, define it outside of the component,
 * or with `useCallback`.
 */
export function useField<V>(field: Watched<V>): V;
export function useField<V, R>(field: Watched<V>, select: (snapshot: V) => R): R;
export function useField<V>(field: Watched<V>, select: (snapshot: V) => unknown = same): unknown {
  const [read, readStart] = useMemo(
    () => [selecting(field.snapshot, select), selecting(startOf(field), select)] as const,
    [field, select],
  );
  return useSyncExternalStore(field.subscribe, read, readStart);
}

/**
 * Returns the status of a document or a link. The component renders again when that changes.
 *
 * ```tsx
 * const { server, unsaved, unacked } = useStatus(doc);
 * ```
 */
export function useStatus<V>({ status }: HasStatus<V>): V {
  return useSyncExternalStore(status.subscribe, status.snapshot, startOf(status));
}

/** The result of {@link useDocument}. Both properties are missing while the document is being opened. */
export interface Opened<S extends Schema> {
  readonly doc?: StoredDoc<S>;
  /** Why it could not be opened. Its code is `DISPOSED` once the document was deleted or the user has logged out. */
  readonly error?: unknown;
}

/** The result of {@link useDocument} with `initial`. The document is in memory until the stored one is open. */
export interface OpenedOrInitial<S extends Schema> extends Omit<Opened<S>, "doc"> {
  readonly doc?: StoredDoc<S> | MemoryDoc<S>;
}

/** Which document {@link useDocument} opens, and the bytes from a server's rendering. */
export interface InitialOptions<S extends Schema> {
  schema: S;
  documentId: string;
  /** The `encode()` of a replica. It is read once for each document, so a new array with each render costs nothing. */
  initial: Uint8Array | undefined;
}

/**
 * Keeps a document open while the component is shown. Define the schema outside of the component.
 *
 * ```tsx
 * const { doc, error } = useDocument(documents, { schema, documentId });
 * return doc ? <Page doc={doc} /> : <p>{error ? String(error) : "Loading"}</p>;
 * ```
 */
export function useDocument<const S extends Schema>(documents: Documents, options: { schema: S; documentId: string }): Opened<S>;
/**
 * With `initial`, `doc` is there from the first render on, also on a server. It is a replica in memory until the stored document is
 * open, which then gets `initial` and the edits made meanwhile.
 *
 * @param documents may be `undefined` on a server, and until `openDocuments` has resolved.
 */
export function useDocument<const S extends Schema>(documents: Documents | undefined, options: InitialOptions<S>): OpenedOrInitial<S>;
export function useDocument<S extends Schema>(documents: Documents | undefined, options: DocOptions<S> | InitialOptions<S>): OpenedOrInitial<S> {
  const wanted = useWanted(documents, options);
  const [last, setLast] = useState<{ wanted: unknown; opened: Opened<S> }>();
  useEffect(() => {
    if (!wanted.documents) return undefined;
    if (wanted.preview) wanted.preview.owner = wanted.documents;
    let isShown = true;
    const show = (opened: Opened<S>) => isShown && setLast({ wanted, opened });
    const opening = wanted.documents.open(wanted.options);
    let handle: Awaited<typeof opening> | undefined;
    let endPreview: (() => void) | undefined;
    const close = () => {
      endPreview?.();
      // Nobody is left to tell. The document has reported a failed store as a notice.
      handle?.close().catch(() => {});
    };
    opening
      .then(async (opened) => {
        handle = opened;
        try {
          endPreview = wanted.preview?.passEditsTo(opened.doc);
        } finally {
          if (!isShown) close();
        }
        show({ doc: opened.doc });
        await opened.closed;
        throw new CrdtError("DISPOSED", "the document was deleted, or all documents were closed");
      })
      .catch((error) => show({ error }));
    return () => {
      // React may show the component again with its state, and the document is closed by then.
      setLast(undefined);
      isShown = false;
      close();
    };
  }, [wanted]);
  return last?.wanted === wanted ? last.opened : wanted.opening;
}

/** What a component asks for, and what it shows meanwhile. The object stays until the component asks for another document. */
function useWanted<S extends Schema>(documents: Documents | undefined, { schema, documentId, initial }: DocOptions<S> | InitialOptions<S>) {
  const want = () => {
    const options = { schema, documentId, ...(initial && { initial }) };
    const preview = previewOf(options);
    return { documents, options, preview, opening: Object.freeze(preview ? { doc: preview.doc } : {}) };
  };
  const [wanted, setWanted] = useState(want);
  const isSame = wanted.options.schema === schema && wanted.options.documentId === documentId;
  if (isSame && wanted.documents === documents) return wanted;
  // The edits of a preview belong to the first documents that come, and never to those of the next user.
  const next = isSame && wanted.preview && !wanted.documents ? { ...wanted, documents } : want();
  setWanted(next);
  return next;
}

/** Keeps a presence open while the component is shown. It is `undefined` at first, and without a document. Read it in a child, with `useField`. */
export function usePresence<P extends Value = Value>(doc: { presence<Q extends Value>(): Presence<Q> } | undefined): Presence<P> | undefined {
  const [last, setLast] = useState<{ doc: unknown; presence: Presence<P> | undefined }>();
  useEffect(() => {
    const presence = doc?.presence<P>();
    setLast({ doc, presence });
    return () => {
      setLast(undefined);
      presence?.close();
    };
  }, [doc]);
  return last?.doc === doc ? last?.presence : undefined;
}

/** Anything that answers reads at a level: a document. */
export interface HasReads<V> extends Watched<V> {
  readAt<R>(level: Level | readonly Level[], options: ReadOptions, f: () => R): Promise<Answer<R>>;
}

/** The value for a component to show, with the guarantees that its read achieved. */
export interface Shown<R> {
  readonly value: R;
  /** Whether the read got the level that you asked for. */
  readonly met: boolean;
  /** The guarantees that the read achieved. */
  readonly achieved: readonly Achieved[];
  /** How old the data was at most when it was read; see {@link Answer.ageMs}. */
  readonly ageMs: number | null;
}

/** A read that got too little, or is too old, is repeated after this at the earliest. */
const PAUSE_MS = 250;

const shownOf = <V>({ value, achieved, ageMs }: Answer<V>, met: boolean): Shown<V> => ({ value, met, achieved, ageMs });

/** The newest answer at a level, for as long as somebody looks at it. */
class Reads<V> {
  readonly start: () => Shown<V>;
  #shown: Shown<V>;
  #failure: unknown;

  constructor(
    private readonly doc: HasReads<V>,
    private readonly level: readonly Level[],
    private readonly options: ReadOptions,
  ) {
    const now = (value: V): Shown<V> => ({ value, met: false, achieved: ["eventual"], ageMs: null });
    const start = now(startOf(doc)());
    this.start = () => start;
    this.#shown = now(doc.snapshot());
  }

  readonly snapshot = (): Shown<V> => {
    if (this.#failure !== undefined) throw this.#failure;
    return this.#shown;
  };

  readonly subscribe = (changed: () => void): (() => void) => {
    let [ended, reading, again] = [false, false, false];
    let timer: ReturnType<typeof setTimeout> | undefined;
    const read = async () => {
      again = reading;
      if (reading) return;
      reading = true;
      clearTimeout(timer);
      const late = await this.#read();
      reading = false;
      if (ended) return;
      changed();
      if (again) void read();
      else if (late !== undefined) timer = setTimeout(read, Math.max(late, PAUSE_MS));
    };
    const forget = this.doc.subscribe(() => void read());
    void read();
    return () => {
      ended = true;
      clearTimeout(timer);
      forget();
    };
  };

  /** Returns after how many milliseconds the answer is out of date, if it will be. */
  async #read(): Promise<number | undefined> {
    const { ms } = this.options;
    try {
      this.#shown = shownOf(await this.doc.readAt(this.level, this.options, this.doc.snapshot), true);
      return ms === undefined ? undefined : ms - (this.#shown.ageMs ?? 0);
    } catch (error) {
      if (CrdtError.is(error) && error.best) {
        this.#shown = shownOf(error.best as Answer<V>, false);
        return 0;
      }
      if (CrdtError.is(error) && error.code === "STORE_STALLED") {
        this.#shown = { ...this.#shown, met: false };
        return 0;
      }
      // A document that has ended is shown as it was. All else is a mistake in the call, or a store that has failed.
      if (!CrdtError.is(error) || error.code !== "DISPOSED") this.#failure = error;
      return undefined;
    }
  }
}

/**
 * Reads a document at a consistency {@link Level}. The first render shows the local data, and the component renders again when the
 * answer arrives. The hook reads again after each change, when the data is older than `ms`, and while the level is not reached.
 *
 * ```tsx
 * const likes = useRead(doc, "bounded", { ms: 5_000, within: 300 }, (all) => all.likes.length);
 * return <p className={likes.met ? "" : "old"}>{likes.value}</p>;
 * ```
 *
 * For text that the user types, use {@link useField}, which shows each keystroke at once.
 *
 * @param select as for {@link useField}.
 * @throws in the component, what {@link Doc.readAt} throws if the level can never be reached.
 */
export function useRead<V>(doc: HasReads<V>, level: Level | readonly Level[], options: Omit<ReadOptions, "fallback">): Shown<V>;
export function useRead<V, R>(
  doc: HasReads<V>,
  level: Level | readonly Level[],
  options: Omit<ReadOptions, "fallback">,
  select: (snapshot: V) => R,
): Shown<R>;
export function useRead<V>(
  doc: HasReads<V>,
  level: Level | readonly Level[],
  { ms, within }: ReadOptions,
  select: (snapshot: V) => unknown = same,
): Shown<unknown> {
  const levels = [level].flat().join();
  const reads = useMemo(
    () => new Reads(doc, levels.split(",") as Level[], ms === undefined ? { within } : { ms, within }),
    [doc, levels, ms, within],
  );
  const shown = useSyncExternalStore(reads.subscribe, reads.snapshot, reads.start);
  return useMemo(() => ({ ...shown, value: select(shown.value) }), [shown, select]);
}
