import { randomBytes } from "../base/host.js";
import { packRows, splitRows, type Kept, type Store } from "./store.js";

/**
 * Keeps documents in memory, for tests and as an example of a store. If you open a document again from the same store object, its
 * data is still there. Each replica id is used by one document at a time.
 */
export function memoryStore(): Store {
  interface Document {
    readonly rows: Map<string, readonly [Uint8Array, Uint8Array]>;
    readonly free: Uint8Array[];
  }
  const documents = new Map<string, Document>();
  return {
    delete: async (documentId) => void documents.delete(documentId),
    list: async () => [...documents.keys()],
    async open(documentId): Promise<Kept> {
      const document: Document = documents.get(documentId) ?? { rows: new Map(), free: [] };
      documents.set(documentId, document);
      const id = document.free.pop() ?? randomBytes(16);
      const put = (piece: Uint8Array) => {
        if (documents.get(documentId) !== document) throw new Error("the document was deleted");
        for (const row of splitRows(piece)) document.rows.set(row[0].toHex(), row);
      };
      const all = () => packRows([...document.rows.values()]);
      return {
        id,
        sole: false,
        load: async () => [all()],
        append: async (rows) => put(rows),
        compact: async (fold) => {
          const folded = fold(all());
          document.rows.clear();
          put(folded);
        },
        close: async () => void document.free.push(id),
      };
    },
  };
}
