// What several tests need.
import { createDoc, t } from "crdt-wasm";

import { sleep, until } from "./wait.mjs";

export { sleep, until };

export const schema = {
  visits: t.gCounter(),
  stock: t.pnCounter(),
  seats: t.boundedCounter(),
  open: t.ewFlag(),
  shut: t.dwFlag(),
  title: t.lwwRegister(),
  price: t.mvRegister(),
  tags: t.orSet(),
  banned: t.rwSet(),
  seen: t.gSet(),
  names: t.lwwMap(),
  theme: t.struct({ dark: t.ewFlag(), size: t.pnCounter() }),
  cart: t.map(t.struct({ quantity: t.counter(), note: t.mvRegister(), flags: t.map(t.ewFlag()) })),
};

export const make = (options = {}) => createDoc({ schema, documentId: "a document", ...options });

/** Each takes in what the other has. */
export function meet(a, b) {
  const [ofA, ofB] = [a.encode(), b.encode()];
  a.merge(ofB);
  b.merge(ofA);
}

export const hex = (bytes) => Buffer.from(bytes).toString("hex");

/** The canonical bytes in those of `encode`: after a byte for the form, one for a length and 16 for the document, and before the checksum. */
export const stateIn = (encoded) => encoded.subarray(18, -8);

/** A store whose writes wait until the test lets them through. */
export function gated(store) {
  const waiting = [];
  let write;
  const append = (kept, rows) => write?.(kept, rows) ?? new Promise((resolve) => waiting.push(() => resolve(write?.(kept, rows) ?? kept.append(rows))));
  return {
    open: (id) => store.open(id).then((kept) => ({ ...kept, append: (rows) => append(kept, rows) })),
    async writeOne() {
      await until(() => waiting.length > 0);
      waiting.shift()();
      await sleep(20);
    },
    /** Lets all writes through from now on, or makes them fail. */
    release(error) {
      write = (kept, rows) => (error ? Promise.reject(error) : kept.append(rows));
      for (const go of waiting.splice(0)) go();
    },
  };
}
