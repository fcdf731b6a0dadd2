// The trees of both libraries behind one interface. Each node has a title.
import { createDoc, t } from "crdt-wasm";
import { LoroDoc, type TreeID } from "loro-crdt";

export interface Branch {
  readonly children: readonly Branch[];
}

interface Tree {
  create(parent: string | undefined, title: string): string;
  move(node: string, parent: string): void;
  parentOf(node: string): string | undefined;
  all(): readonly Branch[];
  encode(): Uint8Array;
  free(): void;
}

export type Open = (initial?: Uint8Array) => Tree;

const schema = { tree: t.tree(t.struct({ title: t.lwwRegister() })) };

export const ours: Open = (initial) => {
  const doc = createDoc({ schema, documentId: "bench", initial });
  const { tree } = doc.root;
  return {
    create: (parent, title) => tree.create(parent ?? "root", (node) => node.title.set(title)).id,
    move: (node, parent) => tree.move(node, parent, 0),
    parentOf: (node) => tree.parentOf(node),
    all: () => tree.snapshot().root,
    encode: () => doc.encode(),
    free: () => doc.dispose(),
  };
};

export const loro: Open = (initial) => {
  const doc = initial ? LoroDoc.fromSnapshot(initial) : new LoroDoc();
  const tree = doc.getTree("tree");
  return {
    create(parent: TreeID | undefined, title) {
      const node = tree.createNode(parent);
      node.data.set("title", title);
      doc.commit();
      return node.id;
    },
    move(node: TreeID, parent: TreeID) {
      tree.move(node, parent, 0);
      doc.commit();
    },
    parentOf: (node: TreeID) => tree.getNodeByID(node)?.parent()?.id,
    all: () => tree.toJSON(),
    encode: () => doc.export({ mode: "snapshot" }),
    free: () => [tree, doc].forEach((held) => held.free()),
  };
};
