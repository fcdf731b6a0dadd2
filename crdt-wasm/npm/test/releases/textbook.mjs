// The states and deltas of each class of the entry `textbook`.
import * as textbook from "crdt-wasm/textbook";

import { dataOf, VALUES } from "./sample.mjs";

/** For each class: edits of two replicas that have not met, which return their deltas. Each method that edits occurs. */
export const EDITS = {
  GCounter: (east, west) => [east.increment(), west.increment(Number.MAX_SAFE_INTEGER), east.increment(300)],
  PnCounter: (east, west) => [east.increment(5), west.decrement(300), east.decrement()],
  VectorClock: (east, west) => [east.increment(), west.increment(), east.increment()],
  LwwRegister: (east, west) => [east.set("first"), west.set(VALUES), east.set({ all: VALUES })],
  MvRegister: (east, west) => [east.set("first"), east.clear(), east.set(VALUES), west.set(7), west.resolve(([only]) => -only)],
  CounterMap: (east, west) => [west.increment("cleared"), west.clear(), east.increment("tea", 300), west.decrement("tea"), east.increment("grüß"), east.delete("grüß")],
  OrSet: (east, west) => [west.add("cleared"), west.clear(), ...VALUES.map((value) => east.add(value)), west.add(-7), east.delete(-7), east.delete(true)],
};

/** For each class: the deltas, the states of both replicas, and the state and the data after they have met. */
export function writeTextbook() {
  const samples = {};
  for (const [name, edit] of Object.entries(EDITS)) {
    const [east, west] = [new textbook[name](), new textbook[name]()];
    const deltas = edit(east, west).map((delta) => delta.encode().toBase64());
    const states = [east, west].map((replica) => replica.encode().toBase64());

    east.merge(west);
    samples[name] = { deltas, states, whole: east.encode().toBase64(), data: dataOf(east) };
  }
  return samples;
}
