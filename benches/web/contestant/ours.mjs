// crdt-wasm as a page gets it. With `ENTRY=node.js`, as Node gets it.
const { createDoc, t } = await import(`../../../crdt-wasm/npm/dist/${process.env.ENTRY ?? "index.js"}`);

const schema = { likes: t.pnCounter(), tags: t.orSet(), cart: t.map(t.lwwRegister(), { large: true }) };
const note = { body: t.text() };
const documentId = "bench";

const make = () => createDoc({ schema, documentId });

export const ours = {
  name: "crdt-wasm",
  make,
  dispose: (doc) => doc.dispose(),
  setKey: (doc, key, value) => doc.root.cart.get(key).set(value),
  add: (doc, key) => doc.root.tags.add(key),
  count: (doc) => doc.root.likes.increment(),
  inOne: (doc, edits) => doc.edit(edits),
  encode: (doc) => doc.encode(),
  load: (bytes) => createDoc({ schema, documentId, initial: bytes }),
  merge: (doc, bytes) => doc.merge(bytes),
  /** A function that makes an edit and gives what others need of it. */
  deltas(doc) {
    let delta;
    doc.onDelta((bytes) => (delta = bytes));
    return async (edit) => {
      edit();
      // Edits are handed on after what runs now, as those of one turn travel together.
      while (!delta) await undefined;
      const bytes = delta;
      delta = undefined;
      return bytes;
    };
  },
  read: (doc) => doc.root.tags.snapshot(),
  readMap: (doc) => doc.snapshot().cart,
  tags: (doc) => doc.root.tags.size,
  keys: (doc) => doc.root.cart.size,
  counted: (doc) => doc.root.likes.value,
  forText: {
    make: () => createDoc({ schema: note, documentId }),
    load: (bytes) => createDoc({ schema: note, documentId, initial: bytes }),
    splicer: ({ root: { body } }) => (at, count, text) => body.splice(at, count, text),
    text: (doc) => doc.root.body.toString(),
    watch: (doc, listener) => doc.root.body.subscribe(listener),
  },
};
