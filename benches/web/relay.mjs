// What an edit that arrives through a server costs a client in Node: it is alone in its process, and 19 others in another one edit 20
// times a second each. Beside it yjs, with its usual provider and server, in the same run, and for each the floor: a bare `ws` that gets
// the same messages and looks at none.
//
// Then all twenty clients edit in one process, and its whole time is divided by the arrivals. There the code stays in the caches.
// In the row "apart", each of the twenty has a document of its own, so nothing arrives. Its time is divided by the same number, and
// shows how much of the row "all" the own edits take.
// The rows "receivers" have twenty clients in one process that make no edits, so they show what arrivals alone cost.
//
// It is measured after forty seconds. Until then the engine goes on compiling what runs often, on other threads, and that costs more than
// the edits.
//
// `cargo xtask bench relay [seconds]`: takes twenty minutes. With `ROWS`, it runs only the rows whose names match that regular expression.
import { spawn } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { startRelay } from "../../crdt-wasm/npm/test/browser/relay.mjs";

const [OTHERS, EDITS_A_SECOND] = [19, 20];
const WARM_SECONDS = 40;
/** A busy store folds its rows after at most 1,024 writes, so at least once in this time. A shorter measurement could miss that cost. */
const FOLD_SECONDS = 55;
/** The same for a client that only receives: it writes five times a second. */
const QUIET_FOLD_SECONDS = 205;
const seconds = WARM_SECONDS + Number(process.argv[2] ?? 10);
/** `node.js` is what Node gets. Set `ENTRY=index.js` to measure the wasm for pages. */
const ENTRY = process.env.ENTRY ?? "node.js";
const PACKAGE = process.env.PACKAGE ?? "../../crdt-wasm/npm/dist/";
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Opens sockets, and says which was the last. */
const opener = (Socket) => {
  const open = (url, protocols) => (open.last = new Socket(url, protocols));
  return open;
};

/** Each makes clients: `edit` makes one edit, `count` says how many of all edits a client has, `socket` is what brings them. */
const contestants = {
  async ours(url, reads) {
    const { connect, createDoc, t } = await import(PACKAGE + ENTRY);
    const { webSocket } = await import(PACKAGE + "connect.js");
    const { default: Socket } = await import("ws");
    return () => {
      const doc = createDoc({ schema: { count: t.pnCounter() }, documentId: "bench" });
      if (reads) doc.snapshot();
      const open = opener(Socket);
      connect(doc, webSocket(url, { open }));
      return {
        socket: () => open.last,
        edit: () => doc.root.count.increment(),
        count: () => doc.root.count.value,
        ready: () => doc.status.snapshot().link === "synced",
      };
    };
  },
  /** The same after a snapshot: from then on the client has to find the places that each edit changes. */
  "ours with a snapshot": (url) => contestants.ours(url, true),
  /** The same with a store: each arrival is stored before it is acknowledged. */
  async "ours in memory"(url, makeStore) {
    const { openDoc, t } = await import(PACKAGE + ENTRY);
    const { webSocket } = await import(PACKAGE + "connect.js");
    const { memoryStore } = await import(PACKAGE + "store.js");
    const { default: Socket } = await import("ws");
    return async (_, documentId = "bench") => {
      const link = webSocket(url, { open: (url, protocols) => new Socket(url, protocols) });
      const store = (makeStore ?? memoryStore)();
      const doc = await openDoc({ schema: { count: t.pnCounter() }, documentId, store, links: [link] });
      return {
        edit: () => doc.root.count.increment(),
        count: () => doc.root.count.value,
        ready: () => doc.status.snapshot().link === "synced",
      };
    };
  },
  async "ours in files"(url) {
    const { fileStore } = await import(PACKAGE + "store/file.js");
    return contestants["ours in memory"](url, () => fileStore(mkdtempSync(join(tmpdir(), "crdt-bench-"))));
  },
  async yjs(url) {
    const Y = await import("yjs");
    const { WebsocketProvider } = await import("y-websocket");
    const { default: WebSocketPolyfill } = await import("ws");
    return (at) => {
      const doc = new Y.Doc();
      const provider = new WebsocketProvider(url, "bench", doc, { WebSocketPolyfill, disableBc: true });
      const counts = doc.getMap("counts");
      let own = 0;
      return {
        socket: () => provider.ws,
        edit: () => counts.set(`${at}`, ++own),
        count: () => [...counts.values()].reduce((sum, count) => sum + count, 0),
        ready: () => provider.synced,
      };
    };
  },
};

// Each provider of yjs listens for the end of the process.
process.setMaxListeners(0);
const [, , role, name, url, length] = process.argv;
if (role === "others") {
  const make = await contestants[name](url);
  const clients = Array.from({ length: OTHERS }, (_, at) => make(at));
  while (!clients.every((client) => client.ready())) await sleep(10);
  console.log("ready");
  await new Promise((resolve) => process.stdin.once("data", resolve));
  const begun = performance.now();
  for (let edits = 0; edits < length * EDITS_A_SECOND * OTHERS; await sleep(1)) {
    const due = ((performance.now() - begun) / 1_000) * EDITS_A_SECOND * OTHERS;
    for (; edits < due; edits++) clients[edits % OTHERS].edit();
  }
  await sleep(60_000);
} else if (role === "all" || role === "apart") {
  const make = await contestants[name](url);
  const clients = await Promise.all(Array.from({ length: OTHERS + 1 }, (_, at) => make(at, role === "apart" ? `bench ${at}` : "bench")));
  while (!clients.every((client) => client.ready())) await sleep(10);
  const arrivals = () => (role === "apart" ? edits * OTHERS : clients.reduce((sum, client) => sum + client.count(), 0) - edits);
  let edits = 0;
  const editFor = async (seconds) => {
    const [begun, before] = [performance.now(), edits];
    while (edits - before < seconds * EDITS_A_SECOND * OTHERS) {
      await sleep(1_000 / EDITS_A_SECOND / 4);
      for (const due = before + ((performance.now() - begun) / 1_000) * EDITS_A_SECOND * OTHERS; edits < due; edits++) clients[edits % clients.length].edit();
    }
  };
  const costFor = async (seconds) => {
    const [before, start] = [arrivals(), process.cpuUsage()];
    await editFor(seconds);
    const { user, system } = process.cpuUsage(start);
    return ((user + system) / (arrivals() - before)).toFixed(1);
  };
  const [cold, warm] = [await costFor(WARM_SECONDS), await costFor(FOLD_SECONDS)];
  const what = role === "apart" ? "of that are their own edits" : "of processor for each arrival, their edits included";
  console.log(`${name}, 20 clients in one process: ${warm} µs ${what}; ${cold} µs in the first ${WARM_SECONDS} s`);
  process.exit();
} else if (role === "client") {
  const [contestant, way] = name.split(", ");
  const bare = way === "bare";
  const make = await contestants[contestant](url);
  const clients = await Promise.all(Array.from({ length: way === "receivers" ? OTHERS + 1 : 1 }, () => make(OTHERS)));
  const [client] = clients;
  while (!clients.every((client) => client.ready())) await sleep(10);
  await sleep(1_000);
  console.log("ready");
  const upTo = (seconds) => Math.floor(seconds * EDITS_A_SECOND * OTHERS);
  const arrived = async (edits) => {
    while (client.count() < edits) await sleep(100);
  };
  await arrived(upTo(WARM_SECONDS));
  let messages = 0;
  // What nobody takes in can't be counted: it is measured for as long.
  if (bare) client.socket().onmessage = () => messages++;
  const [before, start] = [client.count(), process.cpuUsage()];
  // It sleeps meanwhile: to look at the count again and again would be measured, too.
  await sleep((length - WARM_SECONDS) * 1_000);
  const { user, system } = process.cpuUsage(start);
  const edits = ((bare ? upTo(length) : client.count()) - before) * clients.length;
  const among = bare ? `, in ${messages} messages` : "";
  console.log(`${name}: ${((user + system) / edits).toFixed(1)} µs of processor for each of ${edits} edits that arrived${among}`);
  process.exit();
}

const start = (role, name, url, seconds) =>
  spawn(process.execPath, [...process.execArgv, fileURLToPath(import.meta.url), role, name, url, `${seconds}`], { stdio: ["pipe", "pipe", "inherit"] });
async function run(name, url) {
  const length = name === "ours in files, receivers" ? WARM_SECONDS + QUIET_FOLD_SECONDS : seconds;
  const [contestant, way] = name.split(", ");
  if (way === "all" || way === "apart") {
    const all = start(way, contestant, url, length);
    all.stdout.pipe(process.stdout);
    return new Promise((resolve) => all.on("close", resolve));
  }
  const others = start("others", name.split(/[ ,]/)[0], url, length);
  await new Promise((resolve) => others.stdout.once("data", resolve));
  const client = start("client", name, url, length);
  client.stdout.once("data", () => {
    others.stdin.write("go\n");
    client.stdout.pipe(process.stdout);
  });
  await new Promise((resolve) => client.on("close", resolve));
  others.kill();
}
const isWanted = (name) => new RegExp(process.env.ROWS ?? "").test(name);
const together = ["ours", "ours with a snapshot", "ours in memory", "ours in files"].map((name) => `${name}, all`);
for (const name of [...together, "ours in files, apart", "ours in files, receivers", "ours", "ours, bare", "ours in files"].filter(isWanted)) {
  const relay = await startRelay('[log]\nlevel = "error"');
  await run(name, relay.url);
  await relay.stop();
}
for (const name of ["yjs, all", "yjs, receivers", "yjs", "yjs, bare"].filter(isWanted)) {
  const port = 18_000 + Math.floor(Math.random() * 10_000);
  const server = spawn(process.execPath, ["node_modules/y-websocket/bin/server.cjs"], { env: { ...process.env, HOST: "127.0.0.1", PORT: `${port}` }, stdio: "ignore" });
  await sleep(1_500);
  await run(name, `ws://127.0.0.1:${port}`);
  server.kill();
}
