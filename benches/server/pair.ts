// A typist and a colleague, each with a socket. Prints an empty line when they are synced, and then how many milliseconds
// each key took from one to the other.
import Socket from "ws";

import { DEVICES, type System } from "./clients.ts";
import { KEY_EVERY_MS } from "./delay.ts";
import { sleep, until } from "./wait.ts";

const [system, url, document, seconds] = process.argv.slice(2);
const [typist, colleague] = [0, 1].map(() =>
  DEVICES[system as System](url, Socket as unknown as typeof WebSocket)(document),
);
await until(() => typist.isSynced() && colleague.isSynced(), `the pair of ${system} is synced`);
process.stdout.write("\n");
const end = performance.now() + 1_000 * Number(seconds);

const [typedAt, delays]: number[][] = [[], []];
colleague.watch(() => {
  while (delays.length < colleague.length()) delays.push(performance.now() - typedAt[delays.length]);
});
// The first key creates the document and warms up the code, so it does not count.
while (typedAt.length < 2 || performance.now() < end) {
  const at = typedAt.push(performance.now()) - 1;
  typist.splice(at, 0, "a");
  typist.show(at + 1);
  // An even pace could fall into step with a timer of the server.
  await sleep(KEY_EVERY_MS * (0.5 + Math.random()));
}
await until(() => delays.length === typedAt.length, `the colleague at ${system} has all keys`);
process.stdout.write(JSON.stringify(delays.slice(1)), () => process.exit());
