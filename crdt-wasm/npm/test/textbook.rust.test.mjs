// The entry `textbook` exchanges states and deltas with `crdt-wasm/textbook/examples/textbook_peer.rs`, which is native Rust.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { dirname, join } from "node:path";
import { test } from "node:test";

import { CounterMap, GCounter, LwwRegister, MvRegister, OrSet, PnCounter, VectorClock } from "crdt-wasm/textbook";

/** The checks build the peer beside the relay. */
const [PEER, ...PEER_WORDS] = process.env.RELAY
  ? [join(dirname(process.env.RELAY), "examples/textbook_peer")]
  : ["cargo", "run", "-q", "-p", "crdt-wasm-textbook", "--all-features", "--example", "textbook_peer"];

const RUST_ID = "1".padStart(32, "0");

const hex = (bytes) => Buffer.from(bytes).toString("hex");

/**
 * Sends Rust the state of a replica and the delta of one more edit, and merges the delta that Rust answers with. Both must then have
 * the same bytes. Returns what Rust had read before its own edit.
 */
function exchange(name, replica, edit) {
  const state = hex(replica.encode());
  const delta = hex(edit().encode());
  const answer = execFileSync(PEER, [...PEER_WORDS, name, state, delta], { encoding: "utf8" });
  const [read, rustDelta, rustState] = answer.split("\n");

  assert.equal(replica.merge(Buffer.from(rustDelta, "hex")), true);
  assert.equal(hex(replica.encode()), rustState);
  assert.deepEqual(replica.constructor.decode(Buffer.from(rustState, "hex")).snapshot(), replica.snapshot());
  return JSON.parse(read);
}

test("a VectorClock is a VersionVector", () => {
  const clock = new VectorClock();
  clock.increment();
  assert.deepEqual(exchange("VectorClock", clock, () => clock.increment()), [2]);
  assert.deepEqual(clock.snapshot(), { [clock.replicaId]: 2, [RUST_ID]: 1 });
});

test("a GCounter adds up with Rust's", () => {
  const counter = new GCounter();
  counter.merge(new GCounter().increment(3));
  assert.equal(exchange("GCounter", counter, () => counter.increment(4)), 3 + 4);
  assert.equal(counter.value, 3 + 4 + 100);
});

test("a PnCounter adds up with Rust's", () => {
  const counter = new PnCounter();
  counter.merge(new PnCounter().increment(3));
  assert.equal(exchange("PnCounter", counter, () => counter.decrement(4)), 3 - 4);
  assert.equal(counter.value, 3 - 4 - 100);
});

test("an OrSet exchanges adds and removals with Rust's set of strings", () => {
  const set = new OrSet();
  for (const element of ["tea", "milk", "grüß"]) set.add(element);
  assert.deepEqual(exchange("OrSet", set, () => set.delete("milk")), ["grüß", "tea"]);
  assert.deepEqual([...set], ["grüß", "rust"]);
});

test("an OrSet finds, adds again and removes a whole float of Rust's", () => {
  const set = new OrSet();
  assert.deepEqual(exchange("OrSet of floats", set, () => set.add(0.5)), [0.5]);
  assert.equal(set.has(2), true);

  set.add(2);
  assert.deepEqual([...set], [0.5, 2]);

  set.delete(2);
  assert.deepEqual([...set], [0.5]);
});

test("a CounterMap exchanges counts and removals with Rust's map of counters", () => {
  const map = new CounterMap({ tea: 3, milk: 1, grüß: 2 });
  assert.deepEqual(exchange("CounterMap", map, () => map.decrement("milk", 5)), { grüß: 2, milk: 1 - 5, tea: 3 });
  assert.deepEqual(map.snapshot(), { __proto__: null, grüß: 2, milk: 1 - 5 + 100 });

  const other = new CounterMap({ tea: 3, salt: 2 });
  assert.deepEqual(exchange("CounterMap", other, () => other.delete("salt")), { tea: 3 });
});

test("an LwwRegister takes Rust's later write, and can replace it", () => {
  const register = new LwwRegister();
  register.set("dark");
  assert.equal(exchange("LwwRegister", register, () => register.set("light")), "light");
  assert.equal(register.value, "rust");

  register.set("mine");
  assert.equal(register.value, "mine");
});

test("an MvRegister has its conflict resolved by Rust", () => {
  const register = new MvRegister();
  register.set(1);
  register.merge(new MvRegister().set(2));
  assert.deepEqual(exchange("MvRegister", register, () => new MvRegister().set(3)).sort(), [1, 2, 3]);
  assert.deepEqual(register.values, [{ value: -100, replica: RUST_ID }]);
});
