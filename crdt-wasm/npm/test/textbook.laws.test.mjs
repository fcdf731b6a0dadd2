// The merge laws of the entry `textbook`, over random histories of three replicas. Each type is also held to its specification.
import assert from "node:assert/strict";
import { test } from "node:test";

import { CounterMap, GCounter, LwwRegister, MvRegister, OrSet, PnCounter, VectorClock } from "crdt-wasm/textbook";
import * as fc from "fast-check";

import { SEED } from "./chance.mjs";

const RUNS = { numRuns: process.env.SHORT ? 100 : 1_000, seed: 1 + SEED };
const REPLICAS = 3;

const anyReplica = fc.nat(REPLICAS - 1);
const anyValue = fc.constantFrom("tea", 7, 0.5, null, { tags: ["a"] });
const anyKey = fc.constantFrom("tea", "milk");
const nothing = fc.constant(undefined);
const call = (method, argument = nothing, amount = nothing) => fc.record({ method: fc.constant(method), argument, amount });

const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);
const sorted = (values) => values.map((value) => JSON.stringify(value)).sort();

/** The edits of this method that no later edit has seen and `replaces`. */
function surviving(edits, method, replaces = () => true) {
  const isReplaced = (edit) => edits.some((later) => later.seen.has(edit) && replaces(later, edit));
  return edits.filter((edit) => edit.method === method && !isReplaced(edit));
}

/** For each type: its edits, and a check of a replica against the edits that it has received. */
const SPECIFICATIONS = [
  {
    Type: VectorClock,
    calls: [call("increment")],
    check(clock, edits) {
      const counts = {};
      for (const { replicaId } of edits) counts[replicaId] = (counts[replicaId] ?? 0) + 1;
      assert.deepEqual(clock.snapshot(), counts);
    },
  },
  {
    Type: GCounter,
    calls: [call("increment", fc.nat(1_000))],
    check: (counter, edits) => assert.equal(counter.value, sum(edits.map(({ argument }) => argument))),
  },
  {
    Type: PnCounter,
    calls: [call("increment", fc.nat(1_000)), call("decrement", fc.nat(1_000))],
    check(counter, edits) {
      const amounts = edits.map(({ method, argument }) => (method === "increment" ? argument : -argument));
      assert.equal(counter.value, sum(amounts));
    },
  },
  {
    Type: OrSet,
    calls: [call("add", anyValue), call("add", anyValue), call("delete", anyValue), call("clear")],
    check(set, edits) {
      const adds = surviving(edits, "add", (later, add) => later.method === "clear" || later.argument === add.argument);
      assert.deepEqual(sorted([...set]), sorted([...new Set(adds.map(({ argument }) => argument))]));
    },
  },
  {
    Type: CounterMap,
    calls: [call("increment", anyKey), call("increment", anyKey, fc.constantFrom(-1, 300)), call("delete", anyKey), call("clear")],
    check(map, edits) {
      const removes = (later, count) => later.method === "clear" || (later.method === "delete" && later.argument === count.argument);
      const counts = { __proto__: null };
      for (const { argument, amount = 1 } of surviving(edits, "increment", removes)) counts[argument] = (counts[argument] ?? 0) + amount;
      assert.deepEqual(map.snapshot(), counts);
    },
  },
  {
    Type: LwwRegister,
    calls: [call("set", anyValue)],
    check(register, edits) {
      // The wall clock chooses among concurrent writes.
      const candidates = surviving(edits, "set").map(({ argument }) => argument);
      if (candidates.length === 0) assert.equal(register.value, undefined);
      else assert.ok(sorted(candidates).includes(JSON.stringify(register.value)));
    },
  },
  {
    Type: MvRegister,
    calls: [call("set", anyValue), call("set", anyValue), call("clear")],
    check(register, edits) {
      assert.deepEqual(sorted(register.snapshot()), sorted(surviving(edits, "set").map(({ argument }) => argument)));
    },
  },
];

function anyHistory(calls) {
  const edit = fc.record({ at: anyReplica, edit: fc.oneof(...calls) });
  const merge = fc.record({ at: anyReplica, from: anyReplica, asBytes: fc.boolean() });
  return fc.array(fc.oneof(edit, edit, merge), { maxLength: 30, size: "max" });
}

/** Runs a history. Each site has a replica, and the set of edits that it has seen. */
function play(Type, history) {
  const sites = Array.from({ length: REPLICAS }, () => ({ replica: new Type(), seen: new Set() }));
  const edits = [];

  for (const { at, edit, from, asBytes } of history) {
    const { replica, seen } = sites[at];
    if (edit) {
      const before = replica.clone();
      const delta = replica[edit.method](edit.argument, edit.amount);
      assert.deepEqual(join(before, delta).encode(), replica.encode(), "a delta does what its edit did");

      edits.push({ ...edit, delta, replicaId: replica.replicaId, seen: new Set(seen) });
      seen.add(edits.at(-1));
    } else {
      const source = sites[from];
      // A snapshot that is cached now must not outlast the next change.
      replica.snapshot();
      replica.merge(asBytes ? source.replica.encode() : source.replica);
      for (const known of source.seen) seen.add(known);
    }
  }
  return { sites, edits };
}

/** Merges into a copy, and checks that each merge tells whether it changed anything. */
function join(first, ...others) {
  const joined = first.clone();
  for (const other of others) {
    const before = joined.encode();
    const hasChanged = joined.merge(other);
    assert.equal(hasChanged, Buffer.compare(before, joined.encode()) !== 0);
  }
  return joined;
}

for (const { Type, calls, check } of SPECIFICATIONS) {
  const histories = anyHistory(calls);

  test(`merging ${Type.name} is idempotent, commutative and associative`, async () => {
    let differing = 0;
    const laws = fc.property(histories, (history) => {
      const [a, b, c] = play(Type, history).sites.map(({ replica }) => replica);
      assert.deepEqual(join(a, a).encode(), a.encode());
      assert.deepEqual(join(new Type(), a).encode(), a.encode());
      assert.deepEqual(join(a, b).encode(), join(b, a).encode());
      assert.deepEqual(join(join(a, b), c).encode(), join(a, join(b, c)).encode());
      if (a.clone().merge(b) || b.clone().merge(a)) differing++;
    });
    await fc.assert(laws, RUNS);
    assert.ok(differing > RUNS.numRuns / 2, "most histories end with replicas that differ");
  });

  test(`the deltas of ${Type.name} give the merged state, in any order and twice`, async () => {
    const laws = fc.property(histories, fc.gen(), (history, draw) => {
      const { sites, edits } = play(Type, history);
      const twice = edits.flatMap(({ delta }) => [delta, delta.encode()]);
      const shuffled = draw(fc.shuffledSubarray, twice, { minLength: twice.length });
      assert.deepEqual(join(new Type(), ...shuffled).encode(), join(...sites.map(({ replica }) => replica)).encode());
    });
    await fc.assert(laws, RUNS);
  });

  test(`${Type.name} holds what its specification says`, async () => {
    const specification = fc.property(histories, (history) => {
      const { sites, edits } = play(Type, history);
      for (const { replica, seen } of sites) check(replica, [...seen]);
      check(join(...sites.map(({ replica }) => replica)), edits);
    });
    await fc.assert(specification, RUNS);
  });
}
