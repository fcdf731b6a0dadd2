// The loads that clients in Node put on a server.
import assert from "node:assert/strict";
import Socket from "ws";

import { type Client, DEVICES } from "./clients.ts";
import { measureDelay } from "./delay.ts";
import type { Server } from "./server.ts";
import { sleep, until } from "./wait.ts";

/** One process can't play more. */
export const [TYPISTS_MAX, SOCKETS_MAX, ROOM_TYPISTS] = [1_000, 1_000, 5];
/** So many type in a busy document. */
export const COLLEAGUES = 4;
export const [PARAGRAPHS, PARAGRAPH_LETTERS] = [40, 500];
const AT_ONCE = 100;

const device = ({ system, port }: Server) => DEVICES[system](`ws://127.0.0.1:${port}`, Socket as unknown as typeof WebSocket);
const below = (count: number) => Math.floor(count * Math.random());
const letter = () => String.fromCharCode(97 + below(26));
const WORDS = Array.from({ length: 2_000 }, () => Array.from({ length: 2 + below(8) }, letter).join(""));

/** Writes paragraphs in no order, and replaces a word for each. */
function writePage(client: Client): void {
  for (let done = 0; done < PARAGRAPHS; done++) {
    const words = Array.from({ length: PARAGRAPH_LETTERS / 4 }, () => WORDS[below(WORDS.length)]);
    client.splice(PARAGRAPH_LETTERS * below(done + 1), 0, `${words.join(" ").slice(0, PARAGRAPH_LETTERS - 1)}\n`);
    client.splice(below(client.length() - 5), 5, "other");
  }
  client.show(0);
}

/** The clients take the sockets in turn. Each does its first work once it is synced. */
async function enter(server: Server, names: string[], sockets = names.length, work = (client: Client) => client.show(0)): Promise<Client[]> {
  const clients: Client[] = [];
  const devices: ReturnType<typeof device>[] = [];
  const open = (name: string, at: number) => (devices[(clients.length + at) % sockets] ??= device(server))(name);
  while (clients.length < names.length) {
    const group = names.slice(clients.length, clients.length + AT_ONCE).map(open);
    await until(() => group.every((client) => client.isSynced()), `clients of ${server.system} are synced`);
    group.forEach((client) => work(client));
    await until(() => group.every((client) => client.isAcked()), `${server.system} has the first edits`);
    clients.push(...group);
  }
  return clients;
}

/** Each types a letter a second at a place of its own and shows its cursor, evenly spread. Nobody catches up in a burst. */
async function type(typists: Client[], seconds: number): Promise<void> {
  const typing = typists.map(async (typist, at) => {
    const start = below(typist.length());
    for (let second = 0; second < seconds; second++) {
      await sleep(second === 0 ? (1_000 * at) / Math.min(typists.length, TYPISTS_MAX) : 1_000);
      typist.splice(start + second, 0, letter());
      typist.show(start + second + 1);
    }
  });
  await Promise.all(typing);
  await until(() => typists.every((typist) => typist.isAcked()), "all edits are acknowledged");
}

/** A client writes each document, and colleagues join it in the busy ones. They stay until they `leave`, which returns the texts. */
export async function documents(server: Server, count: number, seconds: number) {
  const names = Array.from({ length: count }, (_, at) => String(at));
  const authors = await enter(server, names, SOCKETS_MAX, writePage);
  const busy = names.slice(0, TYPISTS_MAX / COLLEAGUES);
  const colleagues = await enter(server, Array.from({ length: COLLEAGUES - 1 }, () => busy).flat());
  const [clients, typists] = [[...authors, ...colleagues], [...authors.slice(0, busy.length), ...colleagues]];
  const before = await server.settled();
  const loaded = await measureDelay(server, "loaded", seconds, () => type(typists, seconds));
  const letters = PARAGRAPHS * PARAGRAPH_LETTERS + COLLEAGUES * seconds;
  await until(() => typists.every((typist) => typist.length() === letters && typist.others() === COLLEAGUES - 1), "colleagues see each other's work");
  const [after, edits, texts] = [await server.settled(), typists.length * seconds + loaded.keys, authors.map((client) => client.text())];
  const quiet = await measureDelay(server, "quiet", seconds);
  return {
    figures: { edit: (after.cpuMs - before.cpuMs) / edits, written: (after.written - before.written) / edits / 1_000, memory: after.memoryMiB, threads: after.threads },
    delays: { quietMedian: quiet.median, quietP99: quiet.p99, loadedMedian: loaded.median, loadedP99: loaded.p99 },
    leave(): string[] {
      for (const client of clients) client.close();
      return texts;
    },
  };
}

/** The share of one processor that it takes, in percent. */
export async function idle(server: Server, seconds: number): Promise<number> {
  const [{ cpuMs }, start] = [server.usage(), performance.now()];
  await sleep(1_000 * seconds);
  return (100 * (server.usage().cpuMs - cpuMs)) / (performance.now() - start);
}

/** Fails unless new clients get these texts. */
export async function verify(server: Server, texts: string[]): Promise<void> {
  for (let first = 0; first < texts.length; first += AT_ONCE) {
    const [open, expected] = [device(server), texts.slice(first, first + AT_ONCE)];
    const readers = expected.map((_, at) => open(String(first + at)));
    await until(() => readers.every((reader) => reader.isSynced()), `readers of ${server.system} are synced`);
    assert.deepEqual(readers.map((reader) => reader.text()), expected, `${server.system} has lost edits`);
    for (const reader of readers) reader.close();
  }
}

/** Many clients in one document. */
export async function room(server: Server, count: number, seconds: number) {
  const [empty, clients] = [server.usage(), await enter(server, Array<string>(count).fill("room"), count, () => {})];
  await sleep(2_500);
  const [before, typists] = [server.usage(), clients.slice(0, ROOM_TYPISTS)];
  await type(typists, seconds);
  const edits = typists.length * seconds;
  await until(() => clients.every((client) => client.length() === edits), `all in the room of ${server.system} have all edits`);
  const after = server.usage();
  assert.equal(new Set(clients.map((client) => client.text())).size, 1);
  for (const client of clients) client.close();
  return { roomEntry: (before.cpuMs - empty.cpuMs) / count, roomEdit: (after.cpuMs - before.cpuMs) / edits, roomMemory: after.memoryMiB };
}
