// A random history on documents that have stores and links. Frames wait until the history hands them over: one by one or many at
// once, and also in the middle of an edit. Documents are closed and opened again, and links break.
import { setImmediate } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";

import { connect, openDoc } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";

import { copy } from "./data.mjs";
import { Follower } from "./follower.mjs";
import { ALL_MOVES, History, takeClocksAndChance } from "./history.mjs";
import { Moves } from "./moves.mjs";
import { Peer } from "./peer.mjs";

/** The links bring all edits everywhere within so many rounds. */
const ROUNDS_MAX = 200;

/** Plays a seed, and returns the transcript. */
export async function playLinked(seed) {
  const history = new LinkedHistory(seed, true);
  const restores = takeClocksAndChance(history);
  try {
    await history.playLinked();
  } catch (error) {
    history.transcript.fault(error.stack);
  } finally {
    await history.close();
    for (const restore of restores) restore();
  }
  return history.transcript;
}

/** A link between two peers. */
class Line {
  #links;
  /** For each peer, the frames on their way to it, and the function that takes them. */
  #ends = new Map();

  constructor(one, other) {
    for (const peer of [one, other]) this.#ends.set(peer, { frames: [], receive: undefined });
    this.#links = [connect(one.doc, this.#port(one, other)), connect(other.doc, this.#port(other, one))];
  }

  #port(here, there) {
    const open = (receive) => {
      this.#ends.get(here).receive = receive;
      return () => {};
    };
    return { ordered: true, send: (frame) => this.#ends.get(there).frames.push(frame.slice()), open };
  }

  has(peer) {
    return this.#ends.has(peer);
  }

  /** Hands a peer the oldest frames. Returns how many. */
  deliver(peer, most = Infinity) {
    const { frames, receive } = this.#ends.get(peer);
    const due = receive ? frames.splice(0, most) : [];
    for (const frame of due) receive(frame);
    return due.length;
  }

  close() {
    for (const link of this.#links) link.close();
  }
}

/** The bytes of a document with a store come only after a wait, so a step reads at most its snapshot. */
class StoredPeer extends Peer {
  isRead = false;

  observe() {
    if (this.isRead) this.doc.snapshot();
  }
}

class LinkedHistory extends History {
  /** The peers are linked in a row, so the middle one of three passes edits on. */
  #lines = [];
  #stores = new Map();
  #followers = new Map();

  async playLinked() {
    const { dice, transcript } = this;
    transcript.begin("open", "all");
    this.noise.reset(dice.below(2 ** 30));
    for (const name of dice.oneIn(3) ? "ABC" : "AB") this.peers.push(await this.#openPeer(name));
    this.#link();
    this.start(true);
    await this.#converge();

    const moves = new Moves(this);
    for (let left = 2 * ALL_MOVES.length; left > 0; left -= 1) {
      moves.playOne(dice.of(this.peers));
      for (let turns = dice.below(3); turns > 0; turns -= 1) await this.#turn(() => dice.of([0, 1, Infinity, Infinity]));
      if (dice.oneIn(12)) await this.#restart(dice.below(this.peers.length));
      if (dice.oneIn(12)) this.#link();
    }

    await this.#converge();
    for (const nth of this.peers.keys()) await this.#restart(nth);
  }

  async #openPeer(name) {
    const store = this.#stores.getOrInsertComputed(name, () => memoryStore());
    const doc = await openDoc({ schema: this.schema, documentId: "events", store });
    this.#followers.set(name, new Follower(doc, this.#followers.get(name)));
    return Object.assign(new StoredPeer(this, name, doc), { isRead: this.habits.readsEvery > 0 });
  }

  /** Replaces all links, and loses the frames that are on their way. */
  #link() {
    this.transcript.count("linked anew");
    for (const line of this.#lines) line.close();
    this.#lines = this.peers.slice(1).map((peer, nth) => new Line(this.peers[nth], peer));
  }

  /** Lets stores write and timers run, and then hands each peer as many frames as `most` says. */
  async #turn(most) {
    this.transcript.begin("turn", "all");
    this.now += 100;
    for (const { doc } of this.peers) doc.inside.machine.poll();
    await setImmediate();
    for (const peer of this.peers) this.#deliver(peer, most());
    await setImmediate();
  }

  #deliver(peer, most) {
    for (const line of this.#lines.filter((each) => each.has(peer))) {
      const count = line.deliver(peer, most);
      if (count > 0) this.transcript.count(count > 1 ? "linked frames together" : "linked frame alone");
      if (count > 0 && peer.doc.inside.core.isEditing) this.transcript.count("linked frames in an edit");
    }
  }

  /** A step in which a document gets the frames that are on their way. */
  send(_from, to) {
    this.step("frames", to, () => this.#deliver(to, Infinity));
  }

  inEdit(peer, run) {
    super.inEdit(peer, () => {
      run();
      if (this.dice.oneIn(3)) this.#deliver(peer, Infinity);
    });
  }

  async #restart(nth) {
    const { transcript } = this;
    const { doc, name } = this.peers[nth];
    await this.#turn(() => 0);
    transcript.begin("restart", name);
    await this.#check(this.peers[nth]);
    const before = copy(doc.snapshot());
    await doc.dispose();

    const peer = (this.peers[nth] = await this.#openPeer(name));
    if (!isDeepStrictEqual(copy(peer.doc.snapshot()), before)) transcript.fault("the store has other data than the document had");
    peer.listen();
    if (this.habits.undoes) peer.startHistory(false);
    this.#link();
  }

  async #converge() {
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      await this.#turn(() => Infinity);
      const versions = await Promise.all(this.peers.map(({ doc }) => doc.version()));
      if (versions.every((version) => isDeepStrictEqual(version, versions[0]))) return;
    }
    this.transcript.fault("the links have not brought all edits");
  }

  /** The snapshot, and the sum of the changes so far, must be those of a new document that gets all the data at once. */
  async #check({ doc, name }) {
    const fresh = this.open();
    const expected = new Follower(fresh);
    fresh.merge(await doc.encode());
    if (!isDeepStrictEqual(copy(doc.snapshot()), copy(fresh.snapshot()))) this.transcript.fault(`${name} shows other data than a new document`);

    const follower = this.#followers.get(name);
    const has = new Set(follower.lines());
    const wanted = new Set(expected.lines());
    const faults = [...follower.faults.splice(0), ...expected.faults];
    for (const line of has.difference(wanted)) faults.push(`they keep ${line}`);
    for (const line of wanted.difference(has)) faults.push(`they lack ${line}`);
    if (faults.length > 0) this.transcript.fault(`the changes of ${name} are wrong: ${faults.slice(0, 4).join("\n")}`);
  }

  async close() {
    for (const { doc } of this.peers) await doc.dispose();
    this.dispose();
  }
}
