// The metrics of a relay.
import { freePort } from "../ports.mjs";

/** Has a relay that is not started yet serve its metrics. Returns a function that reads one; it gives `undefined` while the relay is down. */
export async function serveMetrics(relay) {
  const address = (relay.env.CRDT_RELAY__STATUS = `127.0.0.1:${await freePort()}`);
  return async (name) => {
    const text = await fetch(`http://${address}/metrics`, { signal: AbortSignal.timeout(2_000) }).then((answer) => answer.text()).catch(() => "");
    const value = text.match(new RegExp(`^${name} (.*)$`, "m"))?.[1];
    return value && Number(value);
  };
}
