// Clients that note each call and its answer.
import { join } from "node:path";

import { loadCheckout } from "../../releases/checkout.mjs";

export const today = await loadCheckout(join(import.meta.dirname, "../../../../.."));

/** No blow gives a client a reason for one of these notices. */
const ALARMS = new Set(["diverged", "contested", "reissued", "duplicateId", "badFrame", "lost"]);

export class History {
  calls = [];
  alarms = [];
  #clock = 0;

  /** A new client without a store. What it has is gone when it closes. */
  client(relay, document, version = today) {
    const { t } = version;
    const doc = version.createDoc({ schema: { set: t.gSet(), places: t.red(t.lwwMap()) }, documentId: document });
    const { set, places } = doc.root;
    doc.onNotice((notice) => ALARMS.has(notice.kind) && this.alarms.push(`alarm: in ${document}, ${JSON.stringify(notice)}`));
    version.link(doc, relay);
    const note = (kind, f) => (within = 60_000, level = "linearizable") => this.#note(document, kind, (number) => f(number, { within }, level));
    const takePlace = (key) => {
      places.set(key, places.size);
      return places.get(key);
    };
    return {
      add: note("add", (number, limit) => doc.edit(() => set.add(number)).acked("majority", limit)),
      commit: note("commit", (number, limit) => doc.commit(() => takePlace(String(number)), limit)),
      read: note("read", async (_, limit, level) => (await doc.readAt(level, limit, () => ({ set: [...set], places: places.snapshot() }))).value),
      close: () => doc.dispose(),
    };
  }

  /** The same calls over HTTP. A commit tests that the places are still those that it has read. */
  backend(relay, document) {
    const schema = { set: "gSet", places: "lwwMap" };
    const fail = (code, message) => Promise.reject(Object.assign(new Error(message), { code }));
    const ask = async (within, query, ops) => {
      const address = `${relay.url.replace("ws", "http")}/v1/documents/${document}?within_ms=${within}&${query}`;
      const patch = ops && { method: "PATCH", headers: { "content-type": "application/json" }, body: JSON.stringify({ schema, ops }) };
      const answer = await fetch(address, { ...patch, signal: AbortSignal.timeout(within + 2_000) }).then((it) => it.json()).catch(() => ({ status: 503 }));
      if (!answer.status || answer.code === "not_found") return answer;
      if (["conflict", "not_yet"].includes(answer.code)) return fail("NOT_YET");
      return fail(answer.status === 503 ? "UNKNOWN" : answer.code, answer.detail);
    };
    const read = async (within) => ({ set: [], places: {}, ...(await ask(within, "level=linearizable")).data });
    const commit = async (number, within) => {
      const { places } = await read(within);
      const value = Object.keys(places).length;
      await ask(within, "level=linearizable", [{ op: "test", path: ["places"], value: places }, { op: "set", path: ["places", String(number)], value }]);
      return value;
    };
    return {
      add: (within) => this.#note(document, "add", (value) => ask(within, "ack=majority", [{ op: "add", path: ["set"], value }])),
      commit: (within) => this.#note(document, "commit", (number) => commit(number, within)),
      read: (within) => this.#note(document, "read", () => read(within)),
    };
  }

  /** One call of a new client. */
  async visit(relay, document, kind, within, version) {
    const client = this.client(relay, document, version);
    try {
      return await client[kind](within);
    } finally {
      await client.close();
    }
  }

  async #note(document, kind, f) {
    const call = { number: this.calls.length, document, kind, began: ++this.#clock, ended: Infinity, outcome: "unknown" };
    this.calls.push(call);
    try {
      call.value = await f(call.number);
      call.outcome = "done";
    } catch (error) {
      if (error.code === "NOT_YET" && kind !== "add") call.outcome = "failed";
      else if (error.code !== "UNKNOWN") this.alarms.push(`alarm: ${kind} ${call.number} threw ${error.code}: ${error.message}`);
    }
    call.ended = ++this.#clock;
    return call;
  }
}
