// Names and accounts, which only commits write, and likes, which anybody writes at any time.
import { CrdtError, createDoc, t } from "crdt-wasm";

/** Three relays that vote. Tabs know the address of the first. */
export interface Voters {
  readonly relay: string;
  readonly document: string;
  readonly voters: string[];
}

const schema = {
  // A list, because the id of an item names the record that wrote it.
  claims: t.red(t.list(t.struct({ name: t.lwwRegister<string>(), owner: t.lwwRegister<string>() }))),
  /** What each account has gained or lost since it was opened. */
  gains: t.red(t.map(t.counter())),
  likes: t.gCounter(),
};

export const ACCOUNTS = ["baker", "miller"] as const;
export type Account = (typeof ACCOUNTS)[number];

const OPENING_CENTS = 10_000;
const TRANSFER_CENTS = 4_000;
const WAIT = { within: 5_000 };
const PROBE = { within: 1_500 };
const PROBE_PAUSE_MS = 500;

/** How a commit ended. Only after "done" has anything changed. */
export type End = "done" | "refused" | "noMajority" | "notYet";

export class Bank {
  readonly doc;
  /** Whether most voters answered the last question. */
  hasMajority: boolean | undefined;

  constructor({ document, voters }: Voters) {
    this.doc = createDoc({ schema, documentId: document, voters });
  }

  /** Asks the voters again and again. `doc.health()` takes ten seconds to miss a voter behind a relay. */
  async probe(told: () => void): Promise<void> {
    this.hasMajority = await this.doc.readAt("quorum", PROBE, () => {}).then(() => true, () => false);
    told();
    setTimeout(() => this.probe(told), PROBE_PAUSE_MS);
  }

  balance(account: Account): number {
    return OPENING_CENTS + this.doc.root.gains.get(account).value;
  }

  ownerOf(name: string): string | undefined {
    return this.doc.root.claims.snapshot().find((claim) => claim.name === name)?.owner;
  }

  claim(name: string, owner: string, onUnknown: () => void): Promise<End> {
    return this.#commit(onUnknown, () => {
      if (this.ownerOf(name) !== undefined) return "refused";
      this.doc.root.claims.push({ name, owner });
      return "done";
    });
  }

  transfer(from: Account, onUnknown: () => void): Promise<End> {
    return this.#commit(onUnknown, () => {
      if (this.balance(from) < TRANSFER_CENTS) return "refused";
      this.doc.root.gains.get(from).decrement(TRANSFER_CENTS);
      this.doc.root.gains.get(from === "baker" ? "miller" : "baker").increment(TRANSFER_CENTS);
      return "done";
    });
  }

  async #commit(onUnknown: () => void, decide: () => End): Promise<End> {
    // A commit would wait for the voters until its time is over.
    if (this.hasMajority === false) return "noMajority";
    let end = this.doc.commit(decide, WAIT);
    for (;;) {
      try {
        return await end;
      } catch (error) {
        if (CrdtError.is(error) && error.code === "NOT_YET") return "notYet";
        if (!CrdtError.is(error) || !error.outcome) throw error;
        // It may still take effect, so it must not be repeated.
        onUnknown();
        end = error.outcome(WAIT).then((committed) => (committed ? "done" : "notYet"));
      }
    }
  }
}
