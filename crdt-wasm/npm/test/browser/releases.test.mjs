// Pages of each release meet today's package and today's relay.
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";

import WebSocket from "ws";

import { bytesOf, fixture, PROGRAMS, RELEASES, UNCHECKED } from "../releases/fixtures.mjs";
import { testDatabases } from "../releases/pages.mjs";
import { until } from "../wait.mjs";
import { startRelay } from "./relay.mjs";
import { startBrowser, startSite } from "./site.mjs";

let site, browser;
before(async () => ([site, browser] = [await startSite(undefined, PROGRAMS), await startBrowser()]));
after(() => Promise.all([browser.stop(), site.stop()]));

testDatabases(async (context) => {
  const page = await browser.tab(site.url);
  context.after(() => page.close());
  return page;
});

/** The kinds of frames. */
const [OPEN, REFUSE] = [0, 1];

for (const release of RELEASES.filter((release) => release !== UNCHECKED)) {
  test(`the relay answers the first frames of ${release}`, async (context) => {
    const relay = await startRelay();
    context.after(relay.stop);
    const socket = new WebSocket(relay.url, ["crdt.v1"]);
    const kinds = [];
    let closed;
    socket.on("message", (frame) => kinds.push(frame[1]));
    socket.on("close", (code, reason) => (closed = `${code} ${reason}`));
    await once(socket, "open");
    for (const frame of fixture(release, "bytes").greeting) socket.send(bytesOf(frame));
    await until(() => closed || kinds.includes(OPEN));
    assert.ok(!kinds.includes(REFUSE));
    assert.equal(closed, undefined);
  });
}
