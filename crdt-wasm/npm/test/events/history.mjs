// A random history on two or three documents. All of it follows from the seed, and none of it from the events that were heard.
//
// There are three families of seeds:
// - `plain` has no undo.
// - `undo` has histories, but none of their steps overwrites what it has written itself. Edits that might do so have an origin
//   that the histories do not record.
// - `overwrite` records any edit, and has drags. Which dots an undo takes for such a step is left open: ids are renamed, no two steps
//   have the same time, and there are no bytes.
import { isDeepStrictEqual } from "node:util";

import { Editor, hasItems, isEditable, itemOf, placeAt, THROWN } from "./editor.mjs";
import { contains, Dice, isJson, isList, mapValues, typeOf } from "./shapes.mjs";
import { hashOf, sorted, Transcript } from "./transcript.mjs";

const FAMILIES = ["plain", "undo", "plain", "overwrite"];
const MODES = ["nobody", "snapshots", "subscribe", "onChange", "onChange"];
const MOVES = 10;

/** The weights of the moves. A move is one step, or a few that belong together. */
const EDITS = { single: 14, several: 4, twice: 2, reversal: 2, idle: 2, shortLived: 2, rewrite: 2, midRead: 2, refused: 2, stale: 1, run: 3, table: 2, arrange: 3, assign: 3, vary: 5, form: 3, listen: 3, exchange: 8, clash: 3 };
const WEIGHTS = { plain: EDITS, undo: { ...EDITS, undo: 14, endStep: 3 }, overwrite: { ...EDITS, undo: 14, endStep: 3, drag: 8 } };

const isAny = () => true;
const isDraggable = (shape) => /Register|Flag|^counter|lwwMap/.test(shape.kind) || isJson(shape);
const isText = ({ kind }) => kind === "text" || kind === "richText";
const overlap = (one, other) => one.every((name, at) => at >= other.length || name === other[at]);

/** Plays a seed with a build of the package. It never waits, so neither timers nor the collection of weak references have a say. */
export function play(api, seed) {
  const history = new History(api, seed);
  const fakes = [
    [Date, "now", () => 1_700_000_000_000 + history.now],
    [performance, "now", () => history.now],
    [Math, "random", () => history.noise.below(2 ** 30) / 2 ** 30],
    [crypto, "getRandomValues", (bytes) => Object.assign(bytes, bytes.map(() => history.noise.below(256)))],
  ];
  const originals = fakes.map(([owner, name]) => Object.getOwnPropertyDescriptor(owner, name));
  for (const [owner, name, value] of fakes) Object.defineProperty(owner, name, { value, configurable: true, writable: true });
  try {
    history.play();
  } catch (error) {
    if (!history.transcript.step) throw error;
    history.transcript.fault(error.stack);
  } finally {
    fakes.forEach(([owner, name], nth) => (originals[nth] ? Object.defineProperty(owner, name, originals[nth]) : delete owner[name]));
    for (const doc of history.opened) doc.dispose();
  }
  return history.transcript;
}

/** The paths of the outermost objects in `is` that are also in the snapshot `was`, at the same key or in the same array. */
function keptIn(was, is, path = [], kept = []) {
  if (Object(was) !== was || Object(is) !== is) return kept;
  const isArray = Array.isArray(is) && Array.isArray(was);
  const isMap = !Array.isArray(is) && Symbol.iterator in is;
  if (was === is) kept.push(path.join("."));
  else for (const [key, item] of isMap ? is : Object.entries(is)) keptIn(isArray && was.includes(item) ? item : isMap ? was.get(key) : was[key], item, [...path, key], kept);
  return kept;
}

class History {
  now = 0;
  /** What the package draws from. */
  noise = new Dice();
  opened = [];
  #dice = new Dice();
  #peers = [];
  #listeners = 0;
  /** The document that new subscribers belong to. */
  peer;
  /** The calls of subscribers in this step. */
  #heard = [];

  constructor(api, seed) {
    const dice = this.#dice.reset(seed);
    this.api = api;
    this.seed = seed;
    this.family = FAMILIES[seed % FAMILIES.length];
    this.mode = dice.of(MODES);
    this.shape = dice.root(this.family === "overwrite");
    this.schema = mapValues(this.shape.fields, (shape) => typeOf(api.t, shape));
    this.transcript = Object.assign(new Transcript(this.shape, this.family === "overwrite"), { family: this.family, mode: this.mode });
    /** After one step in so many, the snapshot of the document itself is read. With 0, it is always that of a mirror. */
    this.readsEvery = this.mode === "nobody" ? 0 : dice.of(this.mode === "snapshots" ? [1, 1, 3] : [0, 1, 1, 3]);
    this.subscribes = this.mode === "subscribe" || (this.mode === "onChange" && dice.oneIn(3));
    this.editor = new Editor(dice, this.transcript);
    this.editor.mayRead = this.readsEvery > 0;
    // `assign` reads a snapshot, so some documents that nobody reads do without it.
    this.editor.mayAssign = this.mode !== "nobody" || dice.oneIn(2);
    this.editor.onFill = (place) => this.subscribes && dice.oneIn(10) && this.#subscribe(this.editor.find(place, isAny));
  }

  play() {
    const [dice, { transcript, editor }] = [this.#dice, this];
    transcript.count(`family ${this.family}`);
    transcript.count(`mode ${this.mode}`);
    this.#peers = [...(dice.oneIn(3) ? "ABC" : "AB")].map((name) => this.#peer(name));
    const [first, ...others] = this.#peers;
    const isLate = dice.oneIn(3);
    if (!isLate) for (const peer of this.#peers) this.#attach(peer);
    this.#step("start", first, () => (editor.mayAssign && dice.oneIn(2) ? editor.call(first.root, "assign", dice.data(this.shape)) : editor.fill(first.root, 3)));
    for (const peer of others) this.#send(first, peer);
    if (isLate) for (const peer of this.#peers) this.#attach(peer);
    this.#step("prepare", first, () => this.#peers.forEach((peer) => this.#prepare(peer)));

    const moves = Object.entries(WEIGHTS[this.family]).flatMap(([name, weight]) => Array(weight).fill(name));
    for (let nth = 1; nth <= MOVES; nth += 1) {
      dice.reset(Math.imul(this.seed, 7_919) + Math.imul(nth, 0x85ebca6b));
      this[dice.of(moves)](dice.oneIn(3) ? first : dice.of(this.#peers));
    }

    for (const peer of others) this.#send(peer, first, "since");
    for (const peer of others) this.#send(first, peer, "since");
    this.#step("end", first, () => {
      const fresh = this.#open(first.doc.encode()).snapshot();
      for (const { name, doc } of this.#peers) {
        if (!isDeepStrictEqual(editor.copy(doc.snapshot()), editor.copy(fresh))) transcript.fault(`${name} does not show what a new document shows`);
      }
    });
  }

  #open(initial) {
    // The id of a document does not depend on how much the package has drawn before.
    this.noise.reset(Math.imul(this.seed, 104_729) + this.opened.length);
    const doc = this.api.createDoc({ schema: this.schema, documentId: "events", initial });
    this.opened.push(doc);
    return doc;
  }

  #peer(name) {
    const doc = this.#open();
    const root = { field: doc, parts: doc.root, shape: this.shape };
    // `written` has the paths that the open undo steps have edited.
    return { name, doc, root, mirror: this.readsEvery === 1 ? undefined : this.#open(), lines: {}, histories: [], written: [], held: [], forms: [], ends: [] };
  }

  #attach(peer) {
    const { transcript } = this;
    if (this.mode !== "nobody" && this.#dice.oneIn(5)) {
      peer.outbox = [];
      peer.doc.onDelta((bytes) => peer.outbox.push(bytes));
    }
    if (this.mode !== "onChange") return;
    peer.doc.onChange(({ changes, origin, local }) => {
      transcript.note("events", "onChange", peer.name, this.#by({ origin, local }), changes.map(sorted));
      transcript.count(`batch ${typeof origin === "object" ? "undo" : local ? "local" : "remote"}`);
      for (const { kind, conflict, moved } of changes) transcript.count(`change ${kind}${conflict ? " conflict" : moved?.length ? " moved" : ""}`);
    });
  }

  #by({ origin, local }) {
    return { origin: typeof origin === "object" ? "a history" : origin, local };
  }

  #prepare(peer) {
    const dice = this.#dice;
    this.peer = peer;
    if (this.subscribes) dice.some(2, 5, () => this.#subscribe(this.editor.find(peer.root, dice.of([isAny, isAny, isText]))));
    if (this.family === "plain") return;
    const origins = this.family === "undo" ? [undefined, "typed"] : undefined;
    for (const isLimited of dice.of([[false], [false], [true], [false, true]])) {
      const names = isLimited ? Object.keys(this.schema).filter((_, nth) => nth === 0 || dice.oneIn(2)) : undefined;
      const captureMs = dice.of(this.family === "undo" ? [0, Infinity] : [0, Infinity, Infinity]);
      const history = peer.doc.undo({ captureMs, origins, fields: names?.map((name) => peer.doc.root[name]) });
      this.transcript.step.calls.push({ depth: 0, path: [], method: "undo", args: [{ captureMs: String(captureMs), origins, fields: names }] });
      this.transcript.count(`history ${captureMs}${isLimited ? " limited" : ""}`);
      peer.histories.push(history);
      const number = this.#listeners++;
      if (this.subscribes) history.subscribe(() => this.#heard.push([number, "history", peer.name]));
    }
  }

  #subscribe(place) {
    if (!place) return;
    const [{ field, shape }, { transcript }, peer, number] = [place, this, this.peer, this.#listeners++];
    const method = isText(shape) && !this.#dice.oneIn(3) ? "onSplice" : "subscribe";
    const reads = this.editor.mayRead && this.#dice.oneIn(2) && place !== peer.root;
    const { path } = field;
    const listener = (splices, by) => {
      transcript.count(`heard ${method}${path.some((name) => String(name).includes(":")) ? " in an item" : ""}`);
      const what = method === "onSplice" ? [splices.map(sorted), by && this.#by(by)] : reads ? [field.snapshot()] : [];
      this.#heard.push([number, method, peer.name, path, ...what]);
    };
    transcript.call(place, method, [number], () => void peer.ends.push(field[method](listener)));
  }

  /** Runs a step on one document, and notes what that shows afterwards. */
  #step(kind, peer, run) {
    const { transcript } = this;
    // Where bytes are recorded, writes may have the same time.
    this.now += this.family !== "overwrite" && this.#dice.oneIn(4) ? 0 : 10_000;
    this.peer = peer;
    transcript.begin(kind, peer.name);
    try {
      run();
      this.#observe(peer);
    } catch (error) {
      transcript.fault(error.stack);
    }
    // Nothing promises in which order the subscribers of different fields are called.
    for (const line of this.#heard.splice(0).sort(([one], [other]) => one - other)) transcript.note("events", ...line);
    transcript.end();
  }

  #observe(peer) {
    const [{ transcript }, { doc, mirror, lines }] = [this, peer];
    const isRead = this.readsEvery > 0 && this.#dice.oneIn(this.readsEvery);
    const isExact = this.family !== "overwrite";
    if (isExact) transcript.note("bytes", hashOf(doc.encode()));
    if (!isRead) mirror.merge(doc.deltaSince(mirror.version()));
    const snapshot = (isRead ? doc : mirror).snapshot();
    // A field has a line whenever it reads otherwise than before.
    for (const [name, data] of Object.entries(snapshot)) {
      const line = JSON.stringify([name, data]);
      if (line !== lines[name]) transcript.step.values.push((lines[name] = line));
    }
    if (isRead) {
      transcript.note("values", "kept", keptIn(peer.last, snapshot));
      transcript.count(snapshot === peer.last ? "snapshot kept" : "snapshot new");
      peer.last = snapshot;
    }
    if (peer.histories.length > 0) transcript.note("values", "can", peer.histories.map(({ canUndo, canRedo }) => [canUndo, canRedo]));
  }

  /** A place that fits. If two tries find none, it is the first field, which is a list. */
  #find(peer, fits = isEditable) {
    return this.editor.find(peer.root, fits) ?? this.editor.find(peer.root, fits) ?? placeAt(peer.root, ["f0"]);
  }

  #inEdit(peer, run, origin = this.#dice.of([undefined, "typed"])) {
    const throws = this.#dice.oneIn(15);
    const body = () => {
      run();
      if (throws) throw THROWN;
    };
    this.transcript.call(peer.root, "edit", [{ origin }], () => {
      const { dots } = peer.doc.edit(body, { origin });
      return this.family === "overwrite" ? dots.length > 0 : dots.length;
    });
  }

  /** A step of one edit, which may overwrite its own writes. */
  #wild(kind, peer, run) {
    this.#step(kind, peer, () => this.#inEdit(peer, run, this.family === "undo" ? "unrecorded" : undefined));
  }

  /** A step at one place. In the family `undo`, it joins no undo step that has edited there, above or below. */
  #at(kind, peer, place, run) {
    const { editor } = this;
    // The plan for rich text may correct its own writes.
    if (this.family === "undo" && /assign/.test(kind) && contains(place.shape, (shape) => shape.kind === "richText")) return this.#wild(kind, peer, run);
    return this.#step(kind, peer, () => {
      if (!this.#claims(peer, place)) {
        this.#endSteps(peer);
        this.#claims(peer, place);
      }
      editor.isTame = this.family === "undo";
      run();
      editor.isTame = false;
    });
  }

  #claims({ written }, { field: { path } }) {
    if (this.family !== "undo") return true;
    return !written.some((other) => overlap(path, other)) && written.push(path) > 0;
  }

  #endSteps(peer) {
    for (const field of peer.histories) this.#callHistory(peer, field, "endStep");
    peer.written = [];
  }

  #callHistory(peer, field, method) {
    return this.transcript.call({ field, shape: { kind: "history" } }, method, [peer.histories.indexOf(field)], () => field[method]());
  }

  #send(from, to, how = this.#dice.of(["since", "since", "whole", "deltas"])) {
    const origin = this.#dice.of([undefined, "link"]);
    this.#step("exchange", to, () => {
      const isQueued = how === "deltas" && from.outbox?.length > 0;
      const all = isQueued ? from.outbox.splice(0) : [how === "whole" ? from.doc.encode() : from.doc.deltaSince(to.doc.version())];
      if (isQueued) all.unshift(...(this.#dice.oneIn(2) ? [all.pop()] : []));
      for (const bytes of all) this.transcript.call(to.root, "merge", [from.name, isQueued ? "onDelta" : how], () => to.doc.merge(bytes, { origin }));
    });
  }

  #other(peer) {
    return this.#dice.of(this.#peers.filter((other) => other !== peer));
  }

  // The moves.

  single(peer, place = this.#find(peer)) {
    peer.held.push(place);
    this.#at("single", peer, place, () => this.editor.edit(place));
  }

  /** Edits through an object from earlier, whose item may be gone. */
  stale(peer) {
    const place = peer.held.length > 0 ? this.#dice.of(peer.held) : this.#find(peer);
    this.#at("stale", peer, place, () => this.editor.edit(place));
  }

  several(peer) {
    const { editor } = this;
    const edit = () => {
      const place = this.#find(peer);
      if (this.#claims(peer, place)) editor.edit(place);
    };
    this.#step("several", peer, () => {
      if (this.family === "undo") this.#endSteps(peer);
      editor.isTame = this.family === "undo";
      this.#inEdit(peer, () => this.#dice.some(2, 6, () => (this.#dice.oneIn(8) ? this.#inEdit(peer, edit) : edit())));
      editor.isTame = false;
    });
  }

  twice(peer) {
    const [place, other] = [this.#find(peer), this.#find(peer)];
    this.#wild("twice", peer, () => this.#dice.some(2, 5, (nth) => this.editor.edit(nth === 2 ? other : place)));
  }

  reversal(peer) {
    this.#wild("reversal", peer, () => this.#dice.some(1, 2, () => this.editor.reverse(this.#find(peer))));
  }

  idle(peer) {
    this.#wild("idle", peer, () => this.#dice.some(1, 3, () => this.editor.idle(this.#find(peer))));
  }

  /** Adds an item, edits it, and mostly removes it again. */
  shortLived(peer) {
    const [{ editor }, dice, place] = [this, this.#dice, this.#find(peer, hasItems)];
    this.#wild("shortLived", peer, () => {
      const item = editor.add(place);
      if (!item) return;
      dice.some(1, 3, () => editor.edit(editor.find(itemOf(place, item))));
      if (dice.oneIn(3)) editor.edit(place);
      if (dice.oneIn(3)) editor.read(place);
      if (!dice.oneIn(4)) editor.call(place, "remove", item.id);
      if (dice.oneIn(3)) editor.edit(itemOf(place, item));
    });
  }

  /** Removes a key, and writes it again. */
  rewrite(peer) {
    const [{ editor }, dice] = [this, this.#dice];
    const place = this.#find(peer, (shape) => ["map", "wholeMap", "lwwMap"].includes(shape.kind) || isJson(shape));
    if (isList(place.shape)) return this.twice(peer);
    const { field, shape } = place;
    const keys = dice.some(3, 3, () => dice.key(shape));
    const key = keys.find((tried) => field.has?.(tried)) ?? keys[0];
    return this.#wild("rewrite", peer, () => {
      editor.call(place, ...(isJson(shape) ? ["deleteIn", [key]] : dice.oneIn(5) ? ["clear"] : ["delete", key]));
      if (dice.oneIn(4)) editor.read(place);
      if (isJson(shape)) editor.call(place, "setIn", [key], dice.json(2));
      else if (shape.kind === "map") editor.fill(itemOf(place, field.get(key)), 2);
      else editor.call(place, "set", key, shape.item ? dice.data(shape.item, 2) : dice.value());
    });
  }

  midRead(peer) {
    const [{ editor }, dice] = [this, this.#dice];
    const place = this.#find(peer);
    this.#wild("midRead", peer, () => {
      dice.some(2, 3, () => {
        editor.edit(dice.oneIn(3) ? this.#find(peer) : place);
        editor.read(placeAt(peer.root, place.field.path.slice(0, dice.between(0, 4))));
      });
      if (dice.oneIn(2)) editor.edit(place);
    });
  }

  refused(peer) {
    const [{ editor }, dice, place] = [this, this.#dice, this.#find(peer)];
    if (dice.oneIn(4)) return this.#step("refused", peer, () => editor.refused(place));
    return this.#wild("refused", peer, () => {
      if (dice.oneIn(2)) editor.edit(place);
      editor.refused(place);
      if (dice.oneIn(2)) editor.edit(this.#find(peer));
    });
  }

  /** Many new items, in one edit or in one each. */
  run(peer) {
    const [{ editor }, dice] = [this, this.#dice];
    const place = this.#find(peer, dice.oneIn(4) ? hasItems : isList);
    const [how, isLong] = [dice.of(["data", "fill", undefined]), dice.oneIn(12)];
    const add = () => dice.some(isLong ? 35 : 3, isLong ? 70 : 9, () => editor.add(place, how, isLong ? 1 : 2));
    if (isLong) this.transcript.count("long run");
    if (dice.oneIn(3)) this.#wild("run", peer, add);
    else this.#at("run", peer, place, dice.oneIn(2) ? add : () => this.#inEdit(peer, add));
  }

  /** Edits of a rich text, of which the first puts a table into it. */
  table(peer) {
    const [{ editor }, place] = [this, this.#find(peer, ({ kind }) => kind === "richText")];
    if (isList(place.shape)) return this.single(peer);
    this.#at("table", peer, place, () => editor.call(place, "insertTable", 0, 2, 2));
    return this.#wild("table", peer, () => this.#dice.some(1, 4, () => editor.edit(place)));
  }

  /** Moves and removals in one list or tree. */
  arrange(peer) {
    const [{ editor }, dice] = [this, this.#dice];
    const place = this.#find(peer, ({ kind }) => kind === "tree");
    if (dice.oneIn(6)) this.#at("arrange", peer, place, () => editor.call(place, "clear"));
    else this.#wild("arrange", peer, () => dice.some(2, 6, () => editor.edit(place)));
  }

  #assign(kind, peer, place, data, ...options) {
    const [{ editor }, dice] = [this, this.#dice];
    const assign = () => editor.call(place, "assign", data, ...options);
    if (!dice.oneIn(5)) return this.#at(kind, peer, place, assign);
    return this.#wild(kind, peer, () => {
      if (dice.oneIn(2)) editor.edit(editor.find(place));
      assign();
      if (dice.oneIn(2)) editor.edit(editor.find(place));
    });
  }

  #varied({ shape }, snapshot) {
    const data = this.#dice.some(1, 3, isAny).reduce((varied) => this.#dice.vary(shape, varied), snapshot);
    return this.#dice.oneIn(3) ? this.editor.copy(data) : data;
  }

  assign(peer) {
    if (!this.editor.mayAssign) return this.run(peer);
    const place = this.#find(peer, isAny);
    const data = this.#dice.data(place.shape);
    return this.#dice.oneIn(4) ? this.#assign("assign with base", peer, place, data, { base: place.field.snapshot() }) : this.#assign("assign random", peer, place, data);
  }

  vary(peer) {
    if (!this.editor.mayAssign) return this.single(peer);
    const place = this.#find(peer, isAny);
    const snapshot = place.field.snapshot();
    peer.forms.push([place, snapshot]);
    return this.#assign("assign varied", peer, place, this.#varied(place, snapshot));
  }

  /** Assigns with a base that is out of date. */
  form(peer) {
    if (!this.editor.mayAssign) return this.several(peer);
    const fresh = this.#find(peer, isAny);
    const [place, base] = peer.forms.pop() ?? [fresh, fresh.field.snapshot()];
    if (place === fresh) this.single(peer, this.editor.find(place));
    return this.#assign("assign with base", peer, place, this.#varied(place, base), { base });
  }

  listen(peer) {
    if (!this.subscribes) return this.single(peer);
    const dice = this.#dice;
    const place = this.#find(peer, dice.of([isAny, isEditable, isText]));
    this.#step("listen", peer, () => {
      if (dice.oneIn(3)) for (const end of peer.ends.splice(0, dice.of([1, 99]))) end();
      this.#subscribe(place);
    });
    return this.single(peer, this.editor.find(place));
  }

  exchange(peer) {
    const other = this.#other(peer);
    this.#send(other, peer);
    if (this.#dice.oneIn(2)) this.#send(peer, other);
  }

  /** Two documents edit one place, or one edits what the other may remove, and then they meet. */
  clash(peer) {
    const [dice, other] = [this.#dice, this.#other(peer)];
    const place = (dice.oneIn(2) && this.editor.find(peer.root, ({ kind }) => kind === "mvRegister")) || this.#find(peer);
    const { path } = place.field;
    this.single(peer, place);
    const there = placeAt(other.root, dice.oneIn(3) ? path.slice(0, dice.between(1, path.length)) : path);
    this.single(other, there);
    this.#send(other, peer);
    this.#send(peer, other);
  }

  endStep(peer) {
    this.#step("endStep", peer, () => this.#endSteps(peer));
  }

  undo(peer) {
    const dice = this.#dice;
    if (!peer.histories.some(({ canUndo }) => canUndo)) this[dice.of(["single", "several", "run", "vary"])](peer);
    const history = peer.histories.findLast(({ canUndo }) => canUndo) ?? peer.histories[0];
    for (const method of dice.of([["undo"], ["undo"], ["undo", "redo"], ["undo", "undo", "redo"], ["undo", "redo", "undo"], ["redo"]])) {
      this.#step(method, peer, () => this.#callHistory(peer, history, method) && this.transcript.count(`done ${method}`));
    }
  }

  /** Overwrites the same places again and again, while another document may write there too, and mostly undoes that. */
  drag(peer) {
    const [{ editor }, dice] = [this, this.#dice];
    const points = placeAt(peer.root, ["points"]);
    const places = dice.some(1, 3, () => editor.find(dice.oneIn(2) ? points : peer.root, isDraggable) ?? this.#find(peer));
    const write = (place) => {
      const { kind } = place.shape;
      if (kind.endsWith("Register")) editor.call(place, "set", dice.below(1_000));
      else if (kind === "lwwMap") editor.call(place, "set", "a", dice.below(1_000));
      else if (isJson(place.shape)) editor.call(place, "setIn", ["a"], dice.below(1_000));
      else editor.edit(place);
    };
    const frame = () => {
      this.now += 10_000;
      if (places.length > 1) this.#inEdit(peer, () => places.forEach(write));
      else write(places[0]);
    };
    const frames = () => dice.some(2, 7, frame);
    if (!dice.oneIn(3)) this.endStep(peer);
    for (let left = dice.between(1, 3); left > 0; left -= 1) {
      this.#step("drag", peer, dice.oneIn(4) ? () => this.#inEdit(peer, frames) : frames);
      if (dice.oneIn(2)) continue;
      const other = this.#other(peer);
      if (!dice.oneIn(3)) this.#send(peer, other);
      this.#step("write into a drag", other, () => write(placeAt(other.root, dice.of(places).field.path)));
      if (!dice.oneIn(4)) this.#send(other, peer);
    }
    if (!dice.oneIn(5)) this.undo(peer);
  }
}
