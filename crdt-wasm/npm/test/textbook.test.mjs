// The entry `textbook`: what each type does, what it refuses, and that nobody has to free it.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, CrdtError as MainError, t } from "crdt-wasm";
import { CounterMap, CrdtError, GCounter, LwwRegister, MvRegister, OrSet, PnCounter, VectorClock } from "crdt-wasm/textbook";
import { reactive } from "vue";

import * as raw from "../dist/textbook/raw.js";
import { until } from "./wait.mjs";

/** One edit for each type. */
const EDITS = new Map([
  [VectorClock, (clock) => clock.increment()],
  [GCounter, (counter) => counter.increment(3)],
  [PnCounter, (counter) => counter.decrement(3)],
  [OrSet, (set) => set.add({ name: "tea" })],
  [CounterMap, (map) => map.increment("tea", 3)],
  [LwwRegister, (register) => register.set("dark")],
  [MvRegister, (register) => register.set(9)],
]);

function edited(Type) {
  const replica = new Type();
  EDITS.get(Type)(replica);
  return replica;
}

function assertRefused(replica, call, code, message = /./) {
  const before = replica.encode();
  assert.throws(call, { name: "CrdtError", code, message });
  assert.deepEqual(replica.encode(), before);
}

/** Returns the names of the methods that a function calls on the wasm's objects, and on their classes. */
function wasmCallsOf(context, Type, f) {
  const Core = raw[Type.name];
  const methods = Object.getOwnPropertyNames(Core.prototype).filter((name) => name !== "constructor");
  const spies = [...methods.map((name) => [name, context.mock.method(Core.prototype, name)]), ["encode_delta", context.mock.method(Core, "encode_delta")]];
  f();
  const called = spies.filter(([, spy]) => spy.mock.callCount() > 0).map(([name]) => name);
  context.mock.restoreAll();
  return called;
}

test("clocks tell before, after, equal and concurrent apart", () => {
  const east = new VectorClock();
  const west = new VectorClock();
  assert.equal(west.compare(east), "equal");

  const first = east.increment();
  assert.equal(west.compare(east), "before");
  assert.equal(east.compare(west), "after");
  assert.equal(east.compare(east), "equal");

  west.increment();
  assert.equal(west.compare(east.encode()), "concurrent");

  west.merge(first);
  east.increment();
  assert.equal(west.compare(first), "after");
  assert.deepEqual(west.snapshot(), { [east.replicaId]: 1, [west.replicaId]: 1 });
  assertRefused(west, () => west.compare(edited(GCounter).encode()), "BAD_BYTES", /those of GCounter/);
});

test("the delta of a clock carries all events that came before it", () => {
  const north = edited(VectorClock);
  const east = north.clone();
  const west = new VectorClock();
  west.merge(east.increment());
  assert.equal(west.compare(north), "after");
});

test("a clock refuses to count for another replica", () => {
  const clock = new VectorClock();
  for (const given of ["alice", 2, null]) assertRefused(clock, () => clock.increment(given), "BAD_VALUE", /no argument/);
});

test("counters add up, and stay exact beyond 2^53", () => {
  const phone = new PnCounter();
  const laptop = new PnCounter();
  phone.increment();
  phone.increment(-3);
  phone.merge(laptop.decrement(Number.MAX_SAFE_INTEGER));

  const exact = -2n - BigInt(Number.MAX_SAFE_INTEGER);
  assert.equal(phone.valueBigInt, exact);
  assert.equal(JSON.stringify(phone), `"${exact}"`);
  assertRefused(phone, () => phone.value, "OUT_OF_RANGE", /valueBigInt/);
});

test("counters refuse what is no integer, and an overflow", () => {
  for (const counter of [new GCounter(), new PnCounter()]) {
    for (const amount of [0.5, NaN, 2 ** 53, "1", 1n, null]) {
      assertRefused(counter, () => counter.increment(amount), "OUT_OF_RANGE", /safe integer/);
    }

    for (let nth = 0; nth < 2 ** (64 - 53); nth++) counter.increment(Number.MAX_SAFE_INTEGER);
    assertRefused(counter, () => counter.increment(Number.MAX_SAFE_INTEGER), "OUT_OF_RANGE", /overflow/);
  }

  const visits = new GCounter();
  assertRefused(visits, () => visits.increment(-1), "OUT_OF_RANGE", /below 0/);
});

test("in a set, an add wins over a concurrent removal, and only over that", () => {
  const phone = new OrSet();
  const laptop = new OrSet();
  for (const element of ["tea", "milk", "salt"]) laptop.merge(phone.add(element));

  laptop.merge(phone.delete("salt"));
  laptop.add("tea");
  laptop.merge(phone.clear());
  assert.deepEqual([...laptop], ["tea"]);
  assert.equal(laptop.size, 1);
  assert.equal(laptop.has("milk"), false);
  assert.equal(laptop.merge(phone.delete("absent")), false);
});

test("a map counts under each key, and a removal spares concurrent counts", () => {
  const phone = new CounterMap({ tea: 5, milk: 1, salt: 0 });
  const laptop = phone.clone();
  laptop.increment("tea", 2);
  laptop.merge(phone.delete("tea"));
  laptop.merge(phone.decrement("milk"));
  laptop.increment("__proto__");

  assert.deepEqual([...laptop], [["__proto__", 1], ["milk", 0], ["tea", 2]]);
  assert.deepEqual(["tea", "milk", "salt"].map((key) => [laptop.has(key), laptop.get(key)]), [[true, 2], [true, 0], [false, 0]]);
  assert.equal(laptop.size, 3);

  laptop.increment("tea", Number.MAX_SAFE_INTEGER);
  assert.equal(laptop.snapshot().tea, 2n + BigInt(Number.MAX_SAFE_INTEGER));
  assertRefused(laptop, () => laptop.get("tea"), "OUT_OF_RANGE", /snapshot/);
  assertRefused(laptop, () => laptop.increment("tea", 0.5), "OUT_OF_RANGE", /safe integer/);
  assertRefused(laptop, () => laptop.increment("x".repeat(600_000)), "TOO_LARGE");
  for (const method of ["get", "has", "increment", "decrement", "delete"]) {
    for (const key of [7, null, undefined, ["tea"], "\ud800"]) assertRefused(laptop, () => laptop[method](key), "BAD_VALUE");
  }
});

test("the snapshot of a map has only its keys, and is still plain data", () => {
  const map = new CounterMap({ toString: 2 });
  assert.deepEqual(["constructor", "__proto__", "toString"].map((key) => map.snapshot()[key]), [undefined, undefined, 2]);

  map.increment("__proto__");
  const json = '{"__proto__":1,"toString":2}';
  for (const copy of [map.snapshot(), new CounterMap(map.snapshot()), new LwwRegister(map.snapshot())]) assert.equal(JSON.stringify(copy), json);
});

test("a constructor takes its initial content, or throws", () => {
  assert.deepEqual([...new OrSet(["tea", "milk"])], ["milk", "tea"]);
  assert.deepEqual([...new OrSet(new OrSet(new Set([7])))], [7]);
  assert.deepEqual(new CounterMap(new CounterMap(new Map([["tea", -2]]))).snapshot(), { __proto__: null, tea: -2 });
  assert.deepEqual([new GCounter(3).value, new PnCounter(-3).value], [3, -3]);
  assert.deepEqual([new LwwRegister(null).value, new MvRegister([1]).snapshot()], [null, [[1]]]);

  const refused = [
    [VectorClock, { east: 1 }],
    [GCounter, -1, "3", null],
    [PnCounter, 0.5, 3n],
    [OrSet, "milk", 3, null, { milk: true }, [undefined]],
    [CounterMap, "tea", null, ["tea"], [["tea"]], { tea: undefined }, { tea: "3" }, new Date()],
    [LwwRegister, new Date()],
    [MvRegister, NaN],
  ];
  for (const [Type, ...contents] of refused) {
    for (const content of contents) assert.throws(() => new Type(content), CrdtError);
  }
  for (const Type of [VectorClock, GCounter, PnCounter, OrSet, CounterMap]) {
    assert.throws(() => new Type(edited(Type).encode()), { code: "BAD_VALUE", message: /\.decode/ });
  }
});

test("replicas share draws of random bytes, but never an id", (context) => {
  const draws = context.mock.method(crypto, "getRandomValues");
  const ids = new Set(Array.from({ length: 200 }, () => new OrSet().replicaId));
  assert.equal(ids.size, 200);
  assert.ok(draws.mock.callCount() > 1 && draws.mock.callCount() < 10);
});

test("a set tells an object from the text of its bytes, and answers anew after a change", () => {
  const set = new OrSet([[], 5]);
  const asked = [[], "CAA=", 5, 5n, "5"];
  for (const _ of ["from the wasm", "from the cache"]) {
    assert.deepEqual(asked.map((element) => set.has(element)), [true, false, true, true, false]);
  }

  set.delete([]);
  set.merge(new OrSet().add("5"));
  assert.deepEqual(asked.map((element) => set.has(element)), [false, false, true, true, true]);
});

test("a delta keeps a value of any length, although the caller changes it later", () => {
  for (const length of [0, 1, 2, 3, 63, 64, 127, 128, 203, 204, 205, 206, 300_000]) {
    const note = { text: "x".repeat(length) };
    const deltas = [new OrSet().add(note), new OrSet().add(note.text)];
    note.text = "changed";

    const set = new OrSet();
    for (const delta of deltas) set.merge(delta);
    assert.deepEqual([...set], ["x".repeat(length), { text: "x".repeat(length) }]);
  }
});

test("a loop of edits leaves no deltas in the wasm", () => {
  const { memory } = raw.initSync();
  const register = new LwwRegister();
  const bytesBefore = memory.buffer.byteLength;
  for (let nth = 0; nth < 2_000; nth++) register.set("x".repeat(50_000));
  assert.ok(memory.buffer.byteLength - bytesBefore < 2e6);
});

test("values come back as from the field of a document, and in its order", () => {
  const values = ["\ufeffgrüß 🌍", "", 5n, 2n ** 100n, -7, 0.5, -0, null, true, Uint8Array.of(1, 2), [1, [2]], { b: 1, a: undefined }];
  const field = createDoc({ schema: { set: t.orSet() } }).root.set;
  const set = new OrSet();
  for (const value of values) {
    field.add(value);
    set.add(value);
  }
  assert.deepEqual(OrSet.decode(set.encode()).snapshot(), field.snapshot());
  assert.equal(JSON.stringify(set), JSON.stringify(field));
  assert.ok(values.every((value) => set.has(value)));

  for (const value of field) {
    const register = new LwwRegister();
    register.set(value);
    assert.deepEqual(register.value, value);
  }
});

test("what is no value is refused with its place", () => {
  for (const [replica, write] of [[new OrSet(), "add"], [new LwwRegister(), "set"], [new MvRegister(), "set"]]) {
    assertRefused(replica, () => replica[write]({ due: new Date() }), "BAD_VALUE", /\.due: an instance of Date/);
    assertRefused(replica, () => replica[write](undefined), "BAD_VALUE");
    assertRefused(replica, () => replica[write]("x".repeat(600_000)), "TOO_LARGE");
  }
});

test("the later write wins, but a slow clock can replace what it has seen", (context) => {
  const fast = new LwwRegister();
  const slow = new LwwRegister();
  assert.equal(slow.value, undefined);

  const now = context.mock.method(Date, "now", () => 9_000);
  const early = fast.set("at nine");
  now.mock.mockImplementation(() => 1_000);
  for (const text of ["at one", "at one again"]) slow.set(text);
  slow.merge(early);
  assert.equal(slow.value, "at nine");

  fast.merge(slow.set("after nine"));
  assert.equal(fast.value, "after nine");
});

test("concurrent writes stay with their writers until one replaces them", () => {
  const phone = new MvRegister();
  const laptop = new MvRegister();
  assert.equal(laptop.merge(phone.resolve(assert.fail)), false);

  laptop.set(12);
  laptop.merge(phone.set(9));
  assert.equal(laptop.conflict, true);
  const written = [{ value: 9, replica: phone.replicaId }, { value: 12, replica: laptop.replicaId }];
  assert.deepEqual(new Set(laptop.values), new Set(written));

  phone.merge(laptop.resolve((prices) => Math.max(...prices)));
  assert.deepEqual(phone.snapshot(), [12]);
  assert.equal(phone.conflict, false);

  laptop.merge(phone.clear());
  assert.deepEqual(laptop.snapshot(), []);
});

for (const [Type, edit] of EDITS) {
  test(`a copy of ${Type.name} writes under an id of its own`, () => {
    const source = edited(Type);
    for (const copy of [Type.decode(source.encode()), source.clone()]) {
      assert.deepEqual(copy.encode(), source.encode());
      assert.notEqual(copy.replicaId, source.replicaId);
      assert.ok(Buffer.from(edit(copy).encode()).includes(Buffer.from(copy.replicaId, "hex")));
    }
  });

  test(`${Type.name} calls its listeners after each change, and keeps its snapshot until then`, () => {
    const replica = new Type();
    const { snapshot, subscribe } = replica;
    const heard = [];
    const unsubscribe = subscribe((delta) => heard.push({ delta, snapshot: snapshot() }));

    const delta = edit(replica);
    const afterEdit = snapshot();
    assert.equal(replica.merge(delta), false);
    assert.equal(snapshot(), afterEdit);
    assert.ok(Object.isFrozen(afterEdit));
    assert.notDeepEqual(afterEdit, new Type().snapshot());

    assert.equal(replica.merge(edit(replica.clone()).encode().buffer), true);
    assert.deepEqual(snapshot(), Type.decode(replica.encode().buffer).snapshot());
    assert.deepEqual(heard.map((call) => call.snapshot), [afterEdit, snapshot()]);
    assert.ok(heard[0].delta === delta && heard[1].delta === undefined);

    unsubscribe();
    edit(replica);
    assert.equal(heard.length, 2);
  });

  test(`${Type.name} makes bytes only in encode, and reads each thing from the wasm once`, (context) => {
    const replica = new Type();
    const calls = wasmCallsOf(context, Type, () => {
      const copy = replica.clone();
      copy.merge(edit(replica));
      copy.compare?.(replica);
      copy.compare?.(edit(replica));
    });
    assert.deepEqual(calls.filter((name) => /encode|bytes/.test(name)), []);

    const read = () => [replica.snapshot(), replica.value, replica.valueBigInt, replica.values, replica.size, replica.has?.("tea"), replica.get?.("tea")];
    assert.notDeepEqual(wasmCallsOf(context, Type, read), []);
    assert.deepEqual(wasmCallsOf(context, Type, read), []);
  });

  test(`a structured clone of ${Type.name} or its delta throws, and names encode`, () => {
    const replica = new Type();
    for (const given of [replica, edit(replica)]) assert.throws(() => structuredClone(given), { name: "DataCloneError", message: /encode\(\)/ });
  });

  test(`JSON.stringify of a delta of ${Type.name} throws, and names encode`, () => {
    assert.throws(() => JSON.stringify({ delta: edit(new Type()) }), { code: "BAD_VALUE", message: /encode\(\)/ });
  });

  test(`${Type.name} refuses a listener that is no function`, () => {
    const replica = new Type();
    for (const given of [5, undefined, null, {}]) assertRefused(replica, () => replica.subscribe(given), "BAD_VALUE", /a function/);
  });

  test(`${Type.name} refuses each other type by its name`, () => {
    const replica = edited(Type);
    for (const Other of EDITS.keys()) {
      if (Other === Type) continue;
      const other = new Other();
      const delta = EDITS.get(Other)(other);
      for (const given of [other, delta, other.encode(), delta.encode()]) {
        assertRefused(replica, () => replica.merge(given), "BAD_BYTES", new RegExp(`${Type.name}.* but got .*${Other.name}`));
      }
    }

    const document = createDoc({ schema: { tags: t.orSet() } });
    document.root.tags.add("tea");
    for (const given of [document.encode(), new Blob([replica.encode()]), [...replica.encode()], "text", undefined, null]) {
      assertRefused(replica, () => replica.merge(given), "BAD_BYTES");
    }
  });

  test(`${Type.name} refuses damaged bytes, and stays as it was`, () => {
    const replica = edited(Type);
    const other = edited(Type);
    for (const bytes of [edit(other).encode(), other.encode()]) {
      for (let length = 0; length < bytes.length; length++) {
        assertRefused(replica, () => replica.merge(bytes.subarray(0, length)), "BAD_BYTES", /damaged/);
      }
      assertRefused(replica, () => replica.merge(Uint8Array.of(...bytes, 0)), "BAD_BYTES", /left over/);
      assertRefused(replica, () => replica.merge(bytes.with(0, 0xcf)), "UNSUPPORTED_FORMAT");
    }
  });

  test(`a flipped bit gives ${Type.name} an error or valid data, and never a crash`, () => {
    const other = edited(Type);
    for (const bytes of [edit(other).encode(), other.encode()]) {
      for (let bit = 0; bit < 8 * bytes.length; bit++) {
        const replica = other.clone();
        try {
          replica.merge(bytes.with(bit >> 3, bytes[bit >> 3] ^ (1 << bit % 8)));
        } catch (error) {
          assert.ok(error instanceof CrdtError, error);
          assert.deepEqual(replica.encode(), other.encode());
        }
        assert.deepEqual(Type.decode(replica.encode()).snapshot(), replica.snapshot());
      }
    }
  });
}

test("an edit that changes nothing calls no listener, and has an empty delta", () => {
  const edits = [
    [new GCounter(), (counter) => counter.increment(0)],
    [new PnCounter(), (counter) => counter.decrement(0)],
    [new OrSet(), (set) => set.delete("absent")],
    [new CounterMap(), (map) => map.delete("absent")],
  ];
  for (const [replica, edit] of edits) {
    let calls = 0;
    replica.subscribe(() => calls++);
    const delta = edit(replica);
    assert.deepEqual([replica.merge(delta), replica.merge(delta.encode()), calls], [false, false, 0]);
  }
});

test("a delta keeps its bytes when the caller changes them", () => {
  const delta = new GCounter().increment(3);
  delta.encode().fill(0);
  assert.equal(GCounter.decode(delta.encode()).value, 3);
});

test("replicas and deltas work inside the reactive state of Vue", () => {
  const state = reactive({ likes: new GCounter(), delta: new GCounter().increment(3) });
  state.likes.merge(state.delta);
  assert.equal(state.likes.value, 3);
});

test("both entries throw the same class of errors", () => {
  assert.equal(CrdtError, MainError);
});

test("the memory of dropped replicas is used again", async () => {
  const { memory } = raw.initSync();
  const megabyte = ["a", "b", "c", "d"].map((letter) => letter.repeat(250_000));
  const kept = edited(OrSet);
  const bytesBefore = memory.buffer.byteLength;

  let collected = 0;
  const registry = new FinalizationRegistry(() => collected++);
  function dropSet() {
    const set = new OrSet();
    for (const text of megabyte) set.add(text);
    registry.register(set);
  }
  for (let dropped = 1; dropped <= 24; dropped++) {
    dropSet();
    await until(() => {
      globalThis.gc();
      return collected === dropped;
    });
  }

  const megabytesGrown = (memory.buffer.byteLength - bytesBefore) / 1e6;
  assert.ok(megabytesGrown < 12, `the memory has grown by ${megabytesGrown} MB`);
  assert.deepEqual([...kept], [{ name: "tea" }]);
});
