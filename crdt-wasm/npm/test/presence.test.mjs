// Presence and the life of its document: what ends, ends all of it.
import assert from "node:assert/strict";
import { test } from "node:test";

import FakeTimers from "@sinonjs/fake-timers";
import { connect, openPresence } from "crdt-wasm";
import { portPair } from "crdt-wasm/testing";
import { decodeValue } from "../dist/base/values.js";
import { linksOf } from "../dist/document/link.js";
import { make, sleep, until } from "./help.mjs";

test("disposing of a document closes its presence: others see it at once, and no timer calls it again", async () => {
  const [left, right] = portPair();
  const [a, b] = [make(), make()];
  connect(a, left);
  connect(b, right);
  const [mine, theirs] = [openPresence(a, { timeoutMs: 60 }), openPresence(b)];
  mine.set({ at: 3 });
  await until(() => theirs.snapshot().length === 1);
  const start = performance.now();
  a.dispose();
  await until(() => theirs.snapshot().length === 0);
  assert.ok(performance.now() - start < 10_000, "not only when its time was out");
  // Several heartbeats: a throw in one of them would fail this test.
  await sleep(100);
  assert.throws(() => mine.set({ at: 4 }), { code: "DISPOSED" });
  mine.close();
  b.dispose();
  theirs.close();
});

test("a page in the background stays, though its timers run once a minute; it goes when it says so, or is silent for long", (context) => {
  // Time as the test wants it, and for each of the two timers of its own.
  const timers = new Set();
  let [ms, running, alive] = [0, "page", true];
  const as = (who, f) => {
    const before = running;
    running = who;
    f();
    running = before;
  };
  const listeners = [];
  const stand = {
    document: { visibilityState: "visible" },
    addEventListener: (type, f) => listeners.push([type, f, running]),
    removeEventListener() {},
    setTimeout(f, after) {
      const timer = { f, at: ms + after, of: running };
      timers.add(timer);
      return timer;
    },
    clearTimeout: (timer) => timers.delete(timer),
  };
  const before = Object.fromEntries(Object.keys(stand).map((name) => [name, globalThis[name]]));
  const { now } = performance;
  Object.assign(globalThis, stand);
  performance.now = () => ms;
  context.after(() => {
    performance.now = now;
    for (const [name, value] of Object.entries(before)) value ? (globalThis[name] = value) : delete globalThis[name];
  });
  const pass = (seconds) => {
    for (const end = ms + 1_000 * seconds; ms < end; ) {
      ms += 1_000;
      for (const timer of [...timers]) {
        const held = timer.of === "page" && (!alive || (stand.document.visibilityState === "hidden" && ms % 60_000 !== 0));
        if (timer.at <= ms && !held && timers.delete(timer)) as(timer.of, timer.f);
      }
    }
  };

  let hear;
  const end = () => () => {};
  const machine = { check() {}, quietly: (f) => f() };
  const doc = (replicaId, say, onSaid) => ({ replicaId, inside: { deferred: { add: (call) => call() }, machine, links: { machine, say, onSaid, onEnd: end, onMoved: end, onLeft: end } } });
  let other;
  as("other", () => (other = openPresence(doc("b".repeat(32), () => {}, (f) => ((hear = f), () => {})))));
  const page = openPresence(doc("a".repeat(32), (bytes) => as("other", () => hear("a", bytes)), end));
  const seen = () => other.snapshot().length;
  const become = (state) => {
    stand.document.visibilityState = state;
    for (const [type, f, of] of listeners) if (type === "visibilitychange") as(of, f);
  };
  page.set("here");
  pass(95);
  let told = 0;
  other.subscribe(() => told++);
  become("hidden");
  pass(900);
  assert.deepEqual([seen(), told], [1, 0], "it was there all the time");
  page.set(undefined);
  assert.equal(seen(), 0, "it said so");

  page.set("here");
  alive = false;
  pass(100);
  assert.equal(seen(), 1);
  pass(60);
  assert.equal(seen(), 0, "nothing came of it for two and a half minutes");
  alive = true;
  become("visible");
  assert.equal(seen(), 1);
  alive = false;
  pass(45);
  assert.equal(seen(), 0, "a page that is looked at would have spoken");
});

test("a document that was disposed of is not held by its presence", async () => {
  let gone = 0;
  const registry = new FinalizationRegistry(() => gone++);
  (() => {
    const doc = make();
    const presence = openPresence(doc, { timeoutMs: 3_600_000 });
    presence.set("here");
    registry.register(doc.inside.core.root, undefined);
    doc.dispose();
  })();
  await until(async () => {
    globalThis.gc();
    await sleep(5);
    return gone === 1;
  }, "it was collected", 5_000);
});

test("a selection of thousands of shapes reaches others, but no connection that is too narrow for it", async () => {
  const [ann, bob, cy] = [make(), make(), make()];
  const [[toBob, atBob], [toCy, atCy]] = [portPair(), portPair()];
  const frameMax = 16_000;
  let longest = 0;
  connect(ann, toBob);
  connect(bob, atBob);
  connect(bob, { ...toCy, frameMax, send: (frame) => ((longest = Math.max(longest, frame.length)), toCy.send(frame)) });
  connect(cy, atCy);
  const [mine, near, far] = [ann, bob, cy].map((doc) => openPresence(doc));

  const selected = Array.from({ length: 6_000 }, (_, nth) => `${ann.replicaId}:${100_000 + nth}`);
  mine.set({ selected });
  await until(() => near.snapshot().length === 1);
  assert.deepEqual(near.snapshot()[0].state, { selected });

  mine.set({ selected: [] });
  await until(() => far.snapshot().length === 1);
  assert.ok(longest <= frameMax, `${longest} bytes`);
  for (const doc of [ann, bob, cy]) doc.dispose();
});

/** The limits of a relay for one link, from `crdt-sync/src/relay/documents/presence.rs`. */
const RELAY = { bytesPerMs: (16 << 10) / 1_000, burstBytes: 64 << 10, messageBytes: 64, fullCostBytes: 4_352 };
const FRAME_MS = 16;

/** Makes a document on a stopped clock, and sorts the states that it sends into those that a relay passes on and those that it drops. */
function behindRelay(context) {
  const clock = FakeTimers.install({ toFake: ["setTimeout", "clearTimeout", "Date", "performance"] });
  const doc = make();
  context.after(() => {
    doc.dispose();
    clock.uninstall();
  });

  const passed = [];
  const dropped = [];
  let paidAt = 0;
  context.mock.method(linksOf(doc.inside), "say", (bytes) => {
    const [, , , state] = decodeValue(bytes);
    const further = Math.max(bytes.length - RELAY.fullCostBytes, 0);
    const cost = bytes.length - further + further / 32 + RELAY.messageBytes;
    const next = Math.max(paidAt, performance.now()) + cost / RELAY.bytesPerMs;
    if (next - performance.now() > RELAY.burstBytes / RELAY.bytesPerMs) return void dropped.push(state);
    paidAt = next;
    passed.push(state);
  });
  return { clock, doc, passed, dropped };
}

for (const [count, bytes] of [[1, 0], [1, 1_000], [1, 4_000], [3, 4_000], [1, 260_000]]) {
  test(`a relay drops nothing of a long drag, and gets the last state last: ${count} presences of ${bytes} bytes`, (context) => {
    const { clock, doc, passed, dropped } = behindRelay(context);
    const presences = Array.from({ length: count }, () => openPresence(doc));
    const frames = 4_000;
    for (let frame = 1; frame <= frames; frame++) {
      clock.tick(FRAME_MS);
      presences.forEach((presence, who) => presence.set({ who, frame, selected: "x".repeat(bytes) }));
    }
    clock.tick(1_000);

    assert.equal(dropped.length, 0);
    for (let who = 0; who < count; who++) {
      const seen = passed.filter((state) => state?.who === who).map(({ frame }) => frame);
      assert.equal(seen.at(-1), frames);
      assert.ok(seen.length > (frames * FRAME_MS) / 1_000, "others follow the drag at least once a second");
      if (bytes === 0) assert.equal(new Set(seen).size, frames, "a pointer alone skips no frame");
    }
  });
}

for (const [name, last] of [["a state", "waits"], ["hiding", undefined]]) {
  test(`closing a presence is told at once and last, although ${name} waits for its turn`, (context) => {
    const { clock, doc, passed } = behindRelay(context);
    const presence = openPresence(doc);
    for (let nth = 0; nth < 100; nth++) presence.set("x".repeat(4_000));
    presence.set(last);

    passed.length = 0;
    presence.close();
    assert.deepEqual(passed, [undefined]);
    clock.tick(60_000);
    assert.deepEqual(passed, [undefined]);
  });
}
