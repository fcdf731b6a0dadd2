// Three native relays that vote, for all tests of a file, and documents in Node that are linked with them.
import { after, afterEach, before } from "node:test";

import { connect, createDoc } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";

import { startVoters } from "./relay.mjs";

/** A time that is never over where all goes well. */
export const LONG = { within: 30_000 };

export function useVoters(schema, tables) {
  const docs = [];
  const cluster = {
    /** Disposes of a document after the test. */
    keep: (doc) => (docs.push(doc), doc),
    /** A document that is linked with one relay. */
    at(relay, documentId, options) {
      const doc = cluster.keep(createDoc({ schema, documentId, voters: cluster.voters, ...options }));
      connect(doc, webSocket(cluster.relays[relay].url));
      return doc;
    },
  };
  before(async () => Object.assign(cluster, await startVoters(undefined, tables)));
  afterEach(() => Promise.all(docs.splice(0).map((doc) => doc.dispose())));
  after(() => Promise.all(cluster.relays.map((relay) => relay.stop())));
  return cluster;
}
