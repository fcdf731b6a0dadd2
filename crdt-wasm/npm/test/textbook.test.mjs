// The entry `textbook`: what each type does, what it refuses, and that nobody has to free it.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, CrdtError as MainError, t } from "crdt-wasm";
import { CrdtError, GCounter, LwwRegister, MvRegister, OrSet, PnCounter, VectorClock } from "crdt-wasm/textbook";
import { reactive } from "vue";

import { initSync } from "../dist/textbook/raw.js";
import { until } from "./wait.mjs";

/** One edit for each type. */
const EDITS = new Map([
  [VectorClock, (clock) => clock.increment()],
  [GCounter, (counter) => counter.increment(3)],
  [PnCounter, (counter) => counter.decrement(3)],
  [OrSet, (set) => set.add({ name: "tea" })],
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
    for (const given of [document.encode(), replica.encode().buffer, [...replica.encode()], "text", undefined, null]) {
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
  const { memory } = initSync();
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
