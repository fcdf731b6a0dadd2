// A stay at one of two relays. It begins with an empty copy: a copy that moved along would bring its own edits, and need no token.
import { connect, createDoc, type Link, t } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";

import { isOnline } from "./dom.ts";

/** Two relays that are peers, and the voters of one document. */
export interface Pair {
  readonly relays: readonly [string, string];
  readonly document: string;
  readonly voters: string[];
}

/** `examples/src/market/pair.rs` declares the same in Rust. */
const schema = { likes: t.gCounter(), orders: t.gSet<string>() };

/** The copy asks the voters twice in this time what they have. */
const FRESH_MS = 1_500;

export class Visit {
  readonly doc;
  readonly at: 0 | 1;
  readonly #relay: string;
  #link: Link | undefined;

  constructor(pair: Pair, at: 0 | 1) {
    this.doc = createDoc({ schema, documentId: pair.document, voters: pair.voters, keepFresh: FRESH_MS });
    this.at = at;
    this.#relay = pair.relays[at];
    this.followSwitch();
  }

  get other(): 0 | 1 {
    return this.at === 0 ? 1 : 0;
  }

  /** The switch at the top of the page cuts this link, too. */
  followSwitch(): void {
    this.#link?.close();
    this.#link = isOnline() ? connect(this.doc, webSocket(this.#relay)) : undefined;
  }

  /** Resolves when the copy has what the relay has, and the relay has stored all edits of the copy. */
  inStep(): Promise<void> {
    const { status } = this.doc;
    return new Promise((resolve) => {
      const look = () => {
        const { link, unacked } = status.snapshot();
        if (link !== "synced" || unacked > 0) return;
        stop();
        resolve();
      };
      const stop = status.subscribe(look);
      look();
    });
  }
}
