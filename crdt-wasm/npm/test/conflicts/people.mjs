// People with devices that share one document: through a server, or by exchanging their states.
import { openDoc } from "crdt-wasm";
import { openDocuments } from "crdt-wasm/documents";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";
import { signIn } from "crdt-wasm/versions";

import { sleep } from "../wait.mjs";

const documentId = "d";
const soon = { within: 20_000 };

class Person {
  /** All reports that this person has got, over all openings. */
  reports = [];
  /** Whether the next opening adds a listener. */
  isListening = true;
  store = memoryStore();
  #handle;

  constructor(name, schema, server) {
    Object.assign(this, { name, schema, server });
  }

  /** Nothing while the document is closed. */
  get doc() {
    return this.#handle?.doc;
  }

  async open() {
    const onOpen = (doc) => {
      signIn(doc, this.name);
      if (this.isListening) doc.onConflict((conflict) => this.reports.push(conflict));
      this.history = doc.undo({ captureMs: 0 });
    };
    this.documents ??= await openDocuments({ store: this.store, onOpen, ...(this.server && { server: this.server }) });
    this.#handle ??= await this.documents.open({ schema: this.schema, documentId });
    return this.doc;
  }

  async close() {
    await this.#handle?.close();
    this.#handle = undefined;
  }

  async quit() {
    await this.close();
    await this.documents?.dispose();
    this.documents = undefined;
  }

  async restart() {
    await this.quit();
    return this.open();
  }

  /** Syncs with the server, also if the document is closed. */
  async sync() {
    this.documents.resume();
    await this.documents.whenSynced(soon);
  }
}

/** Runs a story with these people, who have opened the document. With `isLinked`, they have a server. */
export async function withPeople(names, schema, isLinked, story) {
  const store = { open: async (id) => ({ ...(await memoryStore().open(id)), sole: true }) };
  const home = isLinked && (await openDoc({ schema: {}, documentId, store }));
  const start = (_id, host) => {
    const [here, there] = portPair();
    const link = home.connect(there);
    queueMicrotask(() => host.port(here));
    return () => link.close();
  };
  const people = names.map((name) => new Person(name, schema, home && { server: true, start }));
  /** Everybody gets all edits. */
  const meet = async () => {
    for (const person of people) await person.open();
    const isEqual = () => people.every(({ doc }) => JSON.stringify(doc.inspect().seen) === JSON.stringify(people[0].doc.inspect().seen));
    do {
      for (const person of people) {
        if (isLinked) await person.sync();
        else for (const other of people) person.doc.merge(await other.doc.encode());
      }
      await sleep(0);
    } while (!isEqual());
  };
  try {
    for (const person of people) await person.open();
    await story(people, meet);
  } finally {
    for (const person of people) await person.quit();
    if (home) await home.dispose();
  }
}
