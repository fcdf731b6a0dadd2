// Webhooks that fail: what they cost other documents, and what an operator is told.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";

import { until } from "../wait.mjs";
import { API, startApi } from "./http.mjs";
import { freePort } from "./relay.mjs";

const times = (count, f) => Promise.all(Array.from({ length: count }, (_, at) => f(at)));

/** `answer` gets a document's name and the number of the attempt. It gives a status and headers, or nothing to hang. */
async function startReporting(context, answer) {
  const attempts = new Map();
  const server = createServer(async (request, response) => {
    const { name } = (await json(request)).data;
    attempts.set(name, (attempts.get(name) ?? 0) + 1);
    const given = answer(name, attempts.get(name));
    if (given) response.writeHead(...given).end();
  }).listen(0, "127.0.0.1");
  context.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const [port, secret] = [await freePort(), Buffer.alloc(32, 7).toString("base64")];
  const relay = await startApi(context, `status = "127.0.0.1:${port}"\n${API}[webhook]\nurl = "http://127.0.0.1:${server.address().port}/"\nsecrets = "whsec_${secret}"\ninterval_ms = 20\n`);
  const page = (path) => fetch(`http://127.0.0.1:${port}/${path}`).then((response) => response.text(), () => "");
  /** Waits for the backlog, its failing part, and the pause. */
  const shows = (...values) =>
    until(async () => {
      const metrics = await page("metrics");
      return ["backlog", "failing", "paused"].every((name, at) => metrics.includes(`\ncrdt_relay_webhooks_${name} ${values[at]}\n`));
    }, `the gauges are ${values}`);
  const isReported = (name) => relay.count(name).then(() => until(() => attempts.has(name), `the report of ${name}`, 10_000));
  return { relay, attempts, page, shows, isReported };
}

for (const [how, first, later] of [
  ["get 502", [502], [502]],
  ["get 504", [504], [504]],
  ["get 429", [429], [429]],
  ["get a Retry-After for their retries", [500], [503, { "retry-after": "3600" }]],
  ["hang in their retries", [500], undefined],
]) {
  test(`documents that ${how} delay the webhooks of no other`, async (context) => {
    const { attempts, shows, isReported } = await startReporting(context, (name, attempt) => (name.startsWith("fine") ? [200] : attempt === 1 ? first : later));
    // One by one, so that each could double a shared pause.
    for (let at = 0; at < 20; at++) await isReported(`odd ${at}`);
    await isReported("fine");
    await until(() => [...attempts.values()].filter((count) => count > 1).length >= 8, "retries");
    await times(5, (at) => isReported(`fine ${at}`));
    await shows(20, 20, 0);
  });
}

test("the backlog of a failing receiver is a metric and a warning, until it is delivered", async (context) => {
  let status = 500;
  const { relay, attempts, page, shows } = await startReporting(context, () => [status]);
  await times(20, (at) => relay.count(`${at}`));
  await shows(20, 20, 0);
  await until(async () => (await page("readyz")).startsWith("ready\nwarning: 20 webhooks wait: 20 of them have failed"), "a warning");
  status = 200;
  await shows(0, 0, 0);
  assert.equal([...attempts.values()].filter((count) => count > 1).length, 20);
  await until(async () => (await page("readyz")) === "ready\n", "no warning");
});

test("a 410 that stops all webhooks is shown, and one about a deleted document stops none", async (context) => {
  const { relay, shows, isReported } = await startReporting(context, (name) => [name === "fine" ? 200 : 410]);
  await relay.delete("deleted");
  await shows(1, 1, 0);
  await isReported("fine");
  await isReported("gone");
  await shows(2, 2, 1);
  await relay.count("later");
  await shows(3, 2, 1);
  await until(async () => /^3 webhooks wait: .* 410.* reload/.test((await relay.call("GET", "status")).warnings), "a warning");
});
