// A board of shapes in each library that has undo. A history records all edits, and a listener hears of them.
import { createDoc, t } from "crdt-wasm";
import { LoroDoc, LoroList, LoroMap, LoroText, UndoManager } from "loro-crdt";
import * as Y from "yjs";
import * as Y14 from "yjs14";

import type { Shape } from "./data.ts";

export interface Board {
  /** In one edit, and in one call if the library has one. The label is a text, and the tags are a list. */
  fill(shapes: Shape[]): void;
  /** Sets both coordinates of the first shapes, in one edit. */
  move(count: number, to: number): void;
  /** All edits from here to `undo` are one step. */
  beginStep(): void;
  undo(): void;
  redo(): void;
  /** The listener gets a function that reads each change with its path, and returns how many parts it has read. */
  watch(listener: (read: () => number) => void): void;
  xOf(at: number): unknown;
  shapes(): readonly unknown[];
  dispose(): void;
}

function sumOf<T>(all: readonly T[], count: (each: T) => number): number {
  return all.reduce((sum, each) => sum + count(each), 0);
}

export function ourBoard(): Board {
  const [x, y] = [t.lwwRegister<number>(), t.lwwRegister<number>()];
  const shape = t.struct({ x, y, label: t.text(), tags: t.list(t.lwwRegister<string>()) });
  const doc = createDoc({ schema: { shapes: t.list(shape) }, documentId: "board" });
  const [{ shapes }, history] = [doc.root, doc.undo({ captureMs: Infinity })];
  return {
    fill: (all) => shapes.assign(all),
    move: (count, to) =>
      doc.edit(() => {
        for (let at = 0; at < count; at++) {
          const moved = shapes.at(at)!;
          moved.x.set(to);
          moved.y.set(to);
        }
      }),
    beginStep: () => history.endStep(),
    undo: () => history.undo(),
    redo: () => history.redo(),
    watch: (listener) => doc.onChange((batch) => listener(() => sumOf(batch.changes, ({ path }) => path.length))),
    xOf: (at) => shapes.at(at)?.x.value,
    shapes: () => shapes.snapshot(),
    dispose: () => doc.dispose(),
  };
}

export function yjsBoard(): Board {
  const doc = new Y.Doc();
  const shapes = doc.getArray<Y.Map<unknown>>("shapes");
  const history = new Y.UndoManager(shapes, { captureTimeout: Infinity });
  const mapOf = ({ x, y, label, tags }: Shape) =>
    new Y.Map<unknown>(Object.entries({ x, y, label: new Y.Text(label), tags: Y.Array.from(tags) }));
  return {
    fill: (all) => shapes.push(all.map(mapOf)),
    move: (count, to) =>
      doc.transact(() => {
        for (const moved of shapes.slice(0, count)) {
          moved.set("x", to);
          moved.set("y", to);
        }
      }),
    beginStep: () => history.stopCapturing(),
    undo: () => history.undo(),
    redo: () => history.redo(),
    watch: (listener) =>
      shapes.observeDeep((events) =>
        listener(() => sumOf(events, ({ path, changes }) => path.length + changes.keys.size + changes.delta.length)),
      ),
    xOf: (at) => shapes.get(at).get("x"),
    shapes: () => shapes.toJSON(),
    dispose: () => doc.destroy(),
  };
}

/** Yjs 14 has one type for maps, lists and texts. One delta for all attributes is faster than a `setAttr` for each. */
export function nodeOf(attributes: object): Y14.Node {
  const node = new Y14.Node();
  node.applyDelta(node.change.setAttrs(attributes));
  return node;
}

export function yjs14Board(): Board {
  const doc = new Y14.Doc();
  const shapes = doc.get("shapes");
  const history = new Y14.UndoManager(shapes, { captureTimeout: Infinity });
  function sequenceOf(content: string | string[]): Y14.Node {
    const node = new Y14.Node();
    node.insert(0, content);
    return node;
  }
  const nodes = (count?: number) => shapes.slice(0, count) as Y14.Node[];
  return {
    fill: (all) =>
      shapes.push(
        all.map(({ x, y, label, tags }) => nodeOf({ x, y, label: sequenceOf(label), tags: sequenceOf(tags) })),
      ),
    move: (count, to) =>
      doc.transact(() => {
        for (const moved of nodes(count)) moved.applyDelta(moved.change.setAttrs({ x: to, y: to }));
      }),
    beginStep: () => history.stopCapturing(),
    undo: () => history.undo(),
    redo: () => history.redo(),
    watch: (listener) => shapes.observeDeep((event) => listener(() => event.deltaDeep.children.len)),
    xOf: (at) => (shapes.get(at) as Y14.Node).getAttr("x"),
    shapes: () =>
      nodes().map((node) => {
        const { x, y, label, tags } = node.getAttrs();
        return { x, y, label: label.toString(), tags: tags.slice() };
      }),
    dispose: () => doc.destroy(),
  };
}

export function loroBoard(): Board {
  const doc = new LoroDoc();
  const shapes = doc.getMovableList("shapes");
  const history = new UndoManager(doc, { mergeInterval: 0 });
  // A subscription that nobody holds may be collected.
  let unsubscribe: (() => void) | undefined;
  return {
    fill(all) {
      for (const { x, y, label, tags } of all) {
        const fields = shapes.pushContainer(new LoroMap());
        fields.set("x", x);
        fields.set("y", y);
        fields.setContainer("label", new LoroText()).insert(0, label);
        const list = fields.setContainer("tags", new LoroList());
        for (const tag of tags) list.push(tag);
      }
      doc.commit();
    },
    move(count, to) {
      for (let at = 0; at < count; at++) {
        const moved = shapes.get(at) as LoroMap;
        moved.set("x", to);
        moved.set("y", to);
      }
      doc.commit();
    },
    beginStep: () => history.groupStart(),
    undo: () => (history.groupEnd(), history.undo()),
    redo: () => history.redo(),
    watch: (listener) =>
      (unsubscribe = doc.subscribe(({ events }) => listener(() => sumOf(events, ({ path }) => path.length)))),
    xOf: (at) => (shapes.get(at) as LoroMap).get("x"),
    shapes: () => shapes.toJSON(),
    dispose: () => (unsubscribe?.(), history.free(), doc.free()),
  };
}
