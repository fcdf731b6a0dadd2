// One document of a history, with those who listen to it and read it.
import { hasEmptyKey, keptIn } from "./data.mjs";
import { isText } from "./shapes.mjs";
import { hashOf, sorted, spellData } from "./transcript.mjs";

const causeOf = ({ origin, local }) => ({ origin: typeof origin === "object" ? "a history" : origin, local });

function sourceOf({ origin, local }) {
  if (typeof origin === "object") return "undo";
  return local ? "local" : "remote";
}

export class Peer {
  /** The undo histories. */
  histories = [];
  /** Places that were edited or created earlier. */
  held = [];
  /** Places with an earlier snapshot of them. */
  forms = [];
  /** The functions that end the subscriptions. */
  ends = [];
  /** The deltas from `onDelta` that nobody has merged yet, if it has such a listener. */
  outbox;

  #history;
  /** Shows the state where the document itself is not read. */
  #mirror;
  #lastSnapshot;
  /** The data and the line of each field, when it was last observed. */
  #shown = new Map();
  /** The source of each batch so far. */
  #sources = [];
  /** The batches whose changes wait to be read, each with its index in `#sources`. */
  #unread = [];
  #subscribers = 0;
  /** The calls of subscribers in this step. */
  #heard = [];

  constructor(history, name, doc = history.open()) {
    this.#history = history;
    this.name = name;
    this.doc = doc;
    this.root = { field: this.doc, parts: this.doc.root, shape: history.shape };
    if (history.habits.readsEvery !== 1) this.#mirror = history.open();
  }

  /** Adds the listeners of the whole document. */
  listen() {
    const { dice, habits, transcript } = this.#history;
    if (habits.reports !== "none") this.doc.onChange((batch) => this.#hearBatch(batch));
    if (habits.isUnwatched) return;

    if (dice.oneIn(3)) {
      this.outbox = [];
      this.doc.onDelta((bytes, origin) => {
        this.outbox.push(bytes);
        transcript.count("heard onDelta");
        transcript.note("bytes", "onDelta", this.name, causeOf({ origin }).origin, bytes);
      });
    }
    if (dice.oneIn(5)) this.doc.onConflict((conflict) => this.#noteConflict("onConflict", conflict));
  }

  #hearBatch(batch) {
    const { habits, transcript } = this.#history;
    const nth = this.#sources.length;
    this.#sources.push(sourceOf(batch));
    transcript.count(`batch ${sourceOf(batch)}`);
    transcript.note("events", "onChange", this.name, nth, causeOf(batch));

    const when = habits.reports === "varying" ? ["late", "at once", "never", "late", "late"][nth % 5] : habits.reports;
    transcript.count(`report ${when}`);
    if (when === "at once") this.#readBatch(batch, nth);
    if (when === "late") this.#unread.push({ batch, nth });
  }

  #readBatch({ changes }, nth) {
    const { transcript } = this.#history;
    for (const change of changes) {
      transcript.note("events", "change", this.name, nth, sorted(change));
      transcript.count(`change ${change.kind}`);
      if (change.conflict) transcript.count(`change ${change.kind} conflict`);
      if (change.moved?.length > 0) transcript.count(`change ${change.kind} moved`);
    }
    if (new Set(changes.map(({ kind }) => kind)).size > 2) transcript.count("batch of three kinds");
  }

  /** Reads the changes that were left for later, from the oldest or from the newest. `moment` is only counted. */
  readLateReports(moment) {
    const { dice, transcript } = this.#history;
    const unread = this.#unread.splice(0);
    for (const { batch, nth } of dice.oneIn(2) ? unread : unread.toReversed()) {
      transcript.count(`late ${moment}`);
      for (const source of new Set(this.#sources.slice(nth + 1))) transcript.count(`late after ${source}`);
      this.#readBatch(batch, nth);
    }
  }

  #noteConflict(how, { kind, path, written, shown, replica, local, edit }) {
    const { transcript } = this.#history;
    transcript.count(`conflict ${kind}`);
    transcript.note("events", how, this.name, { kind, path, written, shown, replica, local });
    transcript.note("bytes", how, edit);
  }

  readConflicts() {
    for (const conflict of this.doc.conflicts()) this.#noteConflict("conflicts", conflict);
  }

  /** Starts an undo history, of all fields or of some. */
  startHistory(isLimited) {
    const { dice, habits, transcript } = this.#history;
    const { root } = this.doc;
    const names = isLimited ? Object.keys(this.root.shape.fields).filter((_, nth) => nth === 0 || dice.oneIn(2)) : undefined;
    const options = {
      captureMs: dice.of([0, 500, Infinity]),
      origins: dice.oneIn(4) ? [undefined, "typed"] : undefined,
      steps: dice.oneIn(8) ? 2 : undefined,
    };
    transcript.count(`history ${options.captureMs}`);
    if (isLimited) transcript.count("history limited");
    transcript.call(this.root, "undo", [{ ...options, fields: names }], () => {
      this.histories.push(this.doc.undo({ ...options, fields: names?.map((name) => root[name]) }));
    });

    const number = this.#subscribers++;
    if (habits.subscribes) this.histories.at(-1).subscribe(() => this.#heard.push([number, "history", this.name]));
  }

  subscribe(place) {
    if (!place) return;
    const { dice, habits, transcript } = this.#history;
    const { field, shape } = place;
    const { path } = field;
    const number = this.#subscribers++;
    const method = isText(shape) && !dice.oneIn(3) ? "onSplice" : "subscribe";
    const reads = habits.readsEvery > 0 && dice.oneIn(2) && place !== this.root;

    const listener = (splices, cause) => {
      transcript.count(`heard ${method}${path.some((name) => String(name).includes(":")) ? " in an item" : ""}`);
      const line = [number, method, this.name, path];
      if (method === "onSplice") line.push(splices.map(sorted), cause && causeOf(cause));
      else if (reads) line.push(field.snapshot());
      this.#heard.push(line);
    };
    transcript.call(place, method, [number], () => void this.ends.push(field[method](listener)));
  }

  /** Notes the calls of subscribers in this step. Nothing promises in which order those of different fields come. */
  noteSubscribers() {
    const lines = this.#heard.splice(0).sort(([one], [other]) => one - other);
    for (const line of lines) this.#history.transcript.note("events", ...line);
  }

  /** Notes the bytes and the data of the document, and what can be undone. */
  observe() {
    const { dice, habits, transcript } = this.#history;
    const isRead = habits.readsEvery > 0 && dice.oneIn(habits.readsEvery);
    transcript.note("bytes", "encode", hashOf(this.doc.encode()));
    if (!isRead) this.#mirror.merge(this.doc.deltaSince(this.#mirror.version()));

    const snapshot = (isRead ? this.doc : this.#mirror).snapshot();
    if (hasEmptyKey(this.root.shape, snapshot)) transcript.fault("a snapshot has a key whose register is empty");
    this.#noteChangedFields(snapshot);
    if (isRead) {
      transcript.note("values", "kept", keptIn(this.#lastSnapshot, snapshot));
      transcript.count(snapshot === this.#lastSnapshot ? "snapshot kept" : "snapshot new");
      this.#lastSnapshot = snapshot;
    }

    for (const { canUndo, canRedo } of this.histories) transcript.note("values", { canUndo, canRedo });
  }

  #noteChangedFields(snapshot) {
    for (const [name, data] of Object.entries(snapshot)) {
      const before = this.#shown.get(name);
      if (before && Object.is(before.data, data)) continue;

      const line = spellData([name, data]);
      if (line !== before?.line) this.#history.transcript.step.values.push(line);
      this.#shown.set(name, { data, line });
    }
  }
}
