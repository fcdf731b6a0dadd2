// A random history on two or three documents. All of it follows from the seed, and none of it from the events that were heard.
import { isDeepStrictEqual } from "node:util";

import { createDoc, t } from "crdt-wasm";

import { copy } from "./data.mjs";
import { Editor, placeAt, THROWN } from "./editor.mjs";
import { Failures } from "./failures.mjs";
import { Moves } from "./moves.mjs";
import { Peer } from "./peer.mjs";
import { Dice, isAny, isText, mapValues, typeOf } from "./shapes.mjs";
import { spellData, Transcript } from "./transcript.mjs";
import { UnusualDice } from "./unusual.mjs";

/** The numbers of the moves of a history. Move 0 fills the first document. */
export const ALL_MOVES = Array.from({ length: 11 }, (_, nth) => nth);

/** When the changes of a batch are read. With `none` there is no `onChange`, and with `varying` it differs from batch to batch. */
const REPORTS = ["none", "none", "at once", "late", "late", "never", "varying"];

/**
 * Plays these moves of a seed, and returns the transcript. It never waits, so neither timers nor the collection of weak references
 * have a say. With `fails`, edits that throw come between the calls.
 */
export function play(seed, moves = ALL_MOVES, { fails = false } = {}) {
  const history = new History(seed, fails);
  const restores = takeClocksAndChance(history);

  try {
    history.play(moves);
  } catch (error) {
    if (!history.transcript.step) throw error;
    history.transcript.fault(error.stack);
  } finally {
    for (const restore of restores) restore();
    history.dispose();
  }
  return history.transcript;
}

/** Gives the package the time and the random numbers of a history. Returns the functions that end that. */
export function takeClocksAndChance(history) {
  return [
    replace(Date, "now", () => 1_700_000_000_000 + history.now),
    replace(performance, "now", () => history.now),
    replace(Math, "random", () => history.noise.below(2 ** 30) / 2 ** 30),
    replace(crypto, "getRandomValues", (bytes) => Object.assign(bytes, bytes.map(() => history.noise.below(256)))),
  ];
}

/** Replaces a property, and returns a function that restores it. */
function replace(owner, name, value) {
  const original = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { value, configurable: true, writable: true });
  return () => (original ? Object.defineProperty(owner, name, original) : delete owner[name]);
}

/** How the documents of a seed are used. Each reader makes a document do more, so each is absent from some histories. */
function habitsOf(dice, seed) {
  const reports = REPORTS[seed % REPORTS.length];
  const isUnwatched = reports === "none" && dice.oneIn(2);
  return {
    undoes: seed % 3 !== 0,
    reports,
    isUnwatched,
    subscribes: !isUnwatched && dice.oneIn(reports === "none" ? 2 : 3),
    /** After one step in so many, the state is noted. In between, what the package has put off stays undone. */
    observesEvery: dice.of([1, 3, 8]),
    /** One observation in so many reads the snapshot of the document itself. With 0, it is always that of a mirror. */
    readsEvery: isUnwatched ? 0 : dice.of([0, 1, 1, 3]),
    /** `assign` reads a snapshot, so some documents that nobody reads do without it. */
    assigns: !isUnwatched || dice.oneIn(2),
  };
}

export class History {
  now = 0;
  dice = new UnusualDice();
  /** What the package draws from. */
  noise = new Dice();
  peers = [];
  /** The peer whose step runs. */
  #peer;
  #opened = [];
  #seed;

  constructor(seed, fails) {
    const dice = this.dice.reset(seed);
    this.#seed = seed;
    this.habits = habitsOf(dice, seed);
    this.shape = dice.root();
    this.schema = mapValues(this.shape.fields, (shape) => typeOf(t, shape));

    this.transcript = new Transcript(this.shape, this.habits);
    dice.onThrow = (what) => this.transcript.count(what);

    this.editor = new Editor(dice, this.transcript, this.habits);
    this.editor.onFill = (place) => this.#onFill(place);
    this.editor.onRead = () => dice.oneIn(3) && this.#peer.readLateReports("inside an edit");

    const failures = fails ? new Failures(this, seed) : undefined;
    this.transcript.onCall = (place) => this.#peer && failures?.before(this.#peer, place);
  }

  play(numbers) {
    const { dice, habits, transcript } = this;
    transcript.count(habits.undoes ? "habit undo" : "habit no undo");
    transcript.count(`habit reports ${habits.reports}`);
    if (habits.isUnwatched) transcript.count("habit unwatched");

    this.peers = [...(dice.oneIn(3) ? "ABC" : "AB")].map((name) => new Peer(this, name));
    this.start(numbers.includes(0));

    const moves = new Moves(this);
    for (const number of numbers.filter((nth) => nth > 0)) {
      this.#resetDice(number);
      moves.playOne(dice.oneIn(3) ? this.peers[0] : dice.of(this.peers));
    }
    this.#end();
  }

  /** Each part of a history has its own numbers, so that moves can be left out of it. */
  #resetDice(part) {
    this.dice.reset(Math.imul(this.#seed, 7_919) + Math.imul(part, 0x85ebca6b));
  }

  start(fills) {
    const { dice, editor } = this;
    const [first, ...others] = this.peers;
    const preparesFirst = !dice.oneIn(3);
    if (preparesFirst) this.#prepare();

    if (fills) {
      this.step("start", first, () => this.#fill(first.root));
      for (const peer of others) this.send(first, peer);
    }

    this.#resetDice(0);
    if (!preparesFirst) this.#prepare();
    if (!this.habits.subscribes) return;
    for (const peer of this.peers) {
      this.step("subscribe", peer, () => dice.some(2, 5, () => peer.subscribe(editor.find(peer.root, dice.of([isAny, isAny, isText])))));
    }
  }

  /** Fills a new document: by calls, with data for all of it, or with data for each field. */
  #fill(root) {
    const { dice, editor } = this;
    if (!this.habits.assigns || dice.oneIn(3)) return editor.fill(root, 3);

    const places = dice.oneIn(2) ? [root] : Object.keys(root.shape.fields).map((name) => placeAt(root, [name]));
    return places.forEach((place) => editor.call(place, "assign", dice.data(place.shape)));
  }

  #prepare() {
    this.transcript.begin("prepare", "all");
    for (const peer of this.peers) {
      peer.listen();
      if (!this.habits.undoes) continue;
      for (const isLimited of this.dice.of([[false], [false], [true], [false, true]])) peer.startHistory(isLimited);
    }
  }

  #end() {
    const { dice, transcript } = this;
    const [first, ...others] = this.peers;
    this.#resetDice(ALL_MOVES.length);
    for (const peer of others) this.send(peer, first, "since");
    for (const peer of others) this.send(first, peer, "since");

    const fresh = copy(this.open(first.doc.encode()).snapshot());
    for (const peer of this.peers) {
      transcript.begin("end", peer.name);
      peer.observe();
      peer.readConflicts();
      for (const [name, data] of Object.entries(copy(peer.doc.snapshot()))) {
        if (!isDeepStrictEqual(data, fresh[name])) transcript.fault(`${name} is ${spellData(data)}\nbut a new document shows ${spellData(fresh[name])}`);
      }

      const disposesFirst = dice.oneIn(2);
      if (disposesFirst) peer.doc.dispose();
      peer.readLateReports(disposesFirst ? "after dispose" : "between edits");
    }
  }

  #onFill(place) {
    const { dice, editor } = this;
    if (dice.oneIn(4)) this.#peer.held.push({ ...place, isFromFill: true });
    if (this.habits.subscribes && dice.oneIn(12)) this.#peer.subscribe(editor.find(place, isAny));
    if (dice.oneIn(25)) {
      this.transcript.count("fill edits elsewhere");
      editor.edit(editor.find(this.#peer.root) ?? place);
    }
  }

  open(initial) {
    // The id of a document does not depend on how much the package has drawn before.
    this.noise.reset(Math.imul(this.#seed, 104_729) + this.#opened.length);
    const doc = createDoc({ schema: this.schema, documentId: "events", initial });
    this.#opened.push(doc);
    return doc;
  }

  dispose() {
    for (const doc of this.#opened) doc.dispose();
  }

  /** Lets no time pass, or less than an undo step captures, or more. */
  tick() {
    this.now += this.dice.of([0, 100, 10_000, 10_000]);
  }

  /** Runs a step on one document, and may note what that shows afterwards. */
  step(kind, peer, run) {
    const { dice, transcript } = this;
    this.tick();
    this.#peer = peer;
    transcript.begin(kind, peer.name);

    try {
      run();
      if (dice.oneIn(this.habits.observesEvery)) peer.observe();
      if (dice.oneIn(8)) peer.readLateReports("between edits");
    } catch (error) {
      transcript.fault(error.stack);
    }

    this.#peer = undefined;
    peer.noteSubscribers();
    transcript.end();
  }

  /** Runs a function in one edit, which now and then catches the error of an empty one. `failures.mjs` has those that write. */
  inEdit(peer, run) {
    const { dice } = this;
    const origin = dice.of([undefined, undefined, "typed", "typed", "other"]);
    const throws = dice.oneIn(15);
    const readsDots = dice.oneIn(2);
    const fail = () => {
      throw THROWN;
    };
    const body = () => {
      run();
      if (throws) this.transcript.call(peer.root, "edit", [], () => peer.doc.edit(fail));
    };

    this.transcript.call(peer.root, "edit", [{ origin }], () => {
      const receipt = peer.doc.edit(body, { origin });
      return readsDots ? receipt.dots.join() : undefined;
    });
  }

  /** A step in which one document merges what another has. */
  send(from, to, how = this.dice.of(["since", "since", "whole", "deltas", "deltas"])) {
    const { dice, transcript } = this;
    const origin = dice.of([undefined, "link"]);
    const swapsDeltas = dice.oneIn(2);
    const isQueued = how === "deltas" && from.outbox?.length > 0;

    this.step("exchange", to, () => {
      const all = isQueued ? from.outbox.splice(0) : [how === "whole" ? from.doc.encode() : from.doc.deltaSince(to.doc.version())];
      if (swapsDeltas) all.unshift(all.pop());
      for (const bytes of all) {
        transcript.note("bytes", "sent", bytes);
        transcript.call(to.root, "merge", [from.name, isQueued ? "onDelta" : how], () => to.doc.merge(bytes, { origin }));
      }
    });
  }
}
