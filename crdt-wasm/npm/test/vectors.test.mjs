// Presence and backoff are also written in Rust, whose tests read the same cases.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import FakeTimers from "@sinonjs/fake-timers";
import { webSocket } from "crdt-wasm/connect";
import { linksOf } from "../dist/document/link.js";
import { hex, make } from "./help.mjs";

const casesOf = (name) => JSON.parse(readFileSync(new URL(`../../../crdt-sync/tests/vectors/${name}.json`, import.meta.url), "utf8"));

function stopClock(context) {
  const clock = FakeTimers.install({ toFake: ["setTimeout", "clearTimeout", "Date", "performance"] });
  context.after(() => clock.uninstall());
  return clock;
}

for (const [name, steps] of Object.entries(casesOf("presence"))) {
  test(`presence: ${name}`, (context) => {
    const [clock, doc] = [stopClock(context), make()];
    const links = linksOf(doc.inside);
    const [onSaid, say] = ["onSaid", "say"].map((method) => context.mock.method(links, method).mock);
    const presence = doc.presence();
    for (const { hear, passedOn, seconds = 0, shown } of steps) {
      say.resetCalls();
      if (hear !== undefined) onSaid.calls[0].arguments[0]("a peer", Buffer.from(hear, "hex"));
      assert.deepEqual(say.calls.map((call) => hex(call.arguments[0])), passedOn ? [hear] : []);
      clock.tick(1_000 * seconds);
      assert.deepEqual(presence.snapshot().map(({ state }) => state), shown);
    }
    doc.dispose();
  });
}

/** Ends one socket after the other in these ways, and measures the pause after the last. */
async function pauseAfter(ends, clock) {
  let socket, close, pauseMs;
  const hub = webSocket("ws://unused", { token: () => "new", open: () => (socket = { send() {}, close() {} }) });
  const stop = hub.start("d", { status() {}, port: (port) => (close = port.open(() => {})) });
  for (const end of ends.flatMap(([how, times]) => Array.from({ length: times }, () => how))) {
    await socket.onopen();
    if (end === "lived") clock.tick(10_000);
    if (end === "incompatible") close(true);
    else socket.onclose({ code: end === "token" ? 4001 : 1006 });
    const [ended, endedAt] = [socket, clock.now];
    pauseMs = clock.next() - endedAt;
    assert.notEqual(socket, ended);
  }
  stop();
  return pauseMs;
}

for (const { ends, leastMs, reachesMs, mostMs } of casesOf("backoff")) {
  test(`backoff: ${ends.join(", then ")}`, async (context) => {
    const clock = stopClock(context);
    let chance = 0;
    context.mock.method(Math, "random", () => chance);
    const shortest = await pauseAfter(ends, clock);
    chance = 0.999;
    const longest = await pauseAfter(ends, clock);
    assert.ok(leastMs <= shortest && reachesMs <= longest && longest <= mostMs, `${shortest} to ${longest} ms`);
  });
}
