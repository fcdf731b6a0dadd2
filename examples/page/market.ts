// The data of the stall. `examples/src/market/goods.rs` declares the same in Rust.
import { type StoredDoc, t } from "crdt-wasm";

export const schema = {
  likes: t.gCounter(),
  seats: t.boundedCounter(), // sold only by who holds the right to it: never too many
};

export type Stall = StoredDoc<typeof schema>;
