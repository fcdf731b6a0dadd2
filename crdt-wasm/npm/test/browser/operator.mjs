// What happens to relays in operation, and clients that know no voters.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, afterEach } from "node:test";

import { createDoc, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";

import { makeRelay } from "./relay.mjs";

export const LONG = { within: 30_000 };

const memos = mkdtempSync(join(tmpdir(), "crdt-memos-"));
const [docs, relays] = [[], []];
afterEach(() => {
  leave();
  return Promise.all(relays.splice(0).map((relay) => relay.stop()));
});
after(() => rmSync(memos, { recursive: true }));

/** A relay that is not started yet, and is stopped after the test. */
export async function operated(settings = "") {
  const relay = await makeRelay('log.level = "error"\n');
  const [folder, base, { start }] = [dirname(relay.config), readFileSync(relay.config, "utf8"), relay];
  let boot = mkdtempSync(join(memos, "boot-"));
  relays.push(relay);
  relay.configure(settings);
  return Object.assign(relay, {
    backup: join(folder, "backup"),
    set: (lines) => writeFileSync(relay.config, base + lines),
    command: (...words) => execFileSync(relay.program, [...words, "--config", relay.config], { encoding: "utf8", stdio: "pipe", env: { CRDT_SYNC_MEMOS: boot } }),
    start(program) {
      process.env.CRDT_SYNC_MEMOS = boot;
      return start(program);
    },
    /** Its computer goes down, and loses the memos. */
    async powerOff() {
      await relay.kill();
      boot = mkdtempSync(join(memos, "boot-"));
    },
    async loseDisk() {
      await relay.powerOff();
      rmSync(join(folder, "data"), { recursive: true });
    },
  });
}

export const peersOf = (all) => all.map(({ url }) => `[[peers]]\naddress = "${new URL(url).host}"\ntokens = ["a word that only relays know"]\n`).join("");

export const link = (doc, relay) => doc.connect(webSocket(`${relay.url}/${doc.documentId}`));

export function client(homes, documentId = "queue", options = {}) {
  const doc = createDoc({ schema: { tickets: t.red(t.lwwMap()), notes: t.orSet() }, documentId, ...options });
  docs.push(doc);
  for (const relay of [homes].flat()) link(doc, relay);
  return doc;
}

export const leave = () => docs.splice(0).forEach((doc) => doc.dispose());

export const synced = (doc) => doc.until(() => doc.status.snapshot().server === "synced", LONG);

/** Commits the next number. With one order, nobody gets a number twice. */
export const draw = (doc, options = LONG) =>
  doc.commit(() => {
    const next = doc.root.tickets.size + 1;
    doc.root.tickets.set(`${next}`, doc.replicaId);
    return next;
  }, options);

export const drawn = async (doc) => (await doc.readAt("linearizable", LONG, () => doc.root.tickets.size)).value;
