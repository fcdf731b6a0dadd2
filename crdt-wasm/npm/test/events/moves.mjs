// The moves of a history. A move is one step, or a few that belong together.
import { copy } from "./data.mjs";
import { hasItems, isEditable, itemOf, placeAt } from "./editor.mjs";
import { isAny, isJson, isList, isText } from "./shapes.mjs";

const EDITS = {
  single: 10,
  several: 8,
  twice: 2,
  reversal: 2,
  idle: 2,
  shortLived: 3,
  rewrite: 2,
  midRead: 2,
  refused: 6,
  stale: 4,
  run: 7,
  large: 2,
  table: 1,
  arrange: 3,
  assign: 3,
  vary: 5,
  form: 3,
  listen: 5,
  exchange: 6,
  clash: 5,
  drag: 8,
};
const EDITS_AND_UNDO = { ...EDITS, undo: 18, endStep: 2 };

/** A container is filled with hundreds of items only if its shape has no more parts than this. */
const SMALL = 5;

const isContainer = (shape) => shape.item !== undefined;
const isRegister = ({ kind }) => kind.endsWith("Register");
const isRich = ({ kind }) => kind === "richText";
const isDraggable = (shape) => /Register|Flag|^counter|lwwMap/.test(shape.kind) || isJson(shape);
const sizeOf = (shape) => [shape.item ?? [], Object.values(shape.fields ?? {})].flat().reduce((sum, inner) => sum + sizeOf(inner), 1);

export class Moves {
  #history;
  #dice;
  #editor;
  #habits;
  /** The name of each move, as often as its weight says. */
  #names;

  constructor(history) {
    this.#history = history;
    this.#dice = history.dice;
    this.#editor = history.editor;
    this.#habits = history.habits;
    this.#names = Object.entries(history.habits.undoes ? EDITS_AND_UNDO : EDITS).flatMap(([name, weight]) => Array(weight).fill(name));
  }

  playOne(peer) {
    const goesDeep = peer.root.shape.fields.chain && this.#habits.assigns && this.#dice.oneIn(8);
    this[goesDeep ? "deepest" : this.#dice.of(this.#names)](peer);
  }

  /** A place that fits. If two tries find none, it is the first field, which is a list. */
  #find(peer, fits = isEditable) {
    return this.#editor.find(peer.root, fits) ?? this.#editor.find(peer.root, fits) ?? placeAt(peer.root, ["f0"]);
  }

  #other(peer) {
    return this.#dice.of(this.#history.peers.filter((other) => other !== peer));
  }

  #count(what) {
    this.#history.transcript.count(what);
  }

  /** A step that is one edit. */
  #batch(kind, peer, run) {
    this.#history.step(kind, peer, () => this.#history.inEdit(peer, run));
  }

  /** A step that is one edit, or has an edit for each call. */
  #batchOrNot(kind, peer, run) {
    if (this.#dice.oneIn(3)) this.#history.step(kind, peer, run);
    else this.#batch(kind, peer, run);
  }

  #callHistory(peer, field, method) {
    return this.#history.transcript.call({ field, shape: { kind: "history" } }, method, [peer.histories.indexOf(field)], () => field[method]());
  }

  single(peer, place = this.#find(peer)) {
    peer.held.push(place);
    this.#history.step("single", peer, () => this.#editor.edit(place));
  }

  /** Edits through an object from earlier, whose item may be gone. */
  stale(peer) {
    const place = peer.held.length > 0 ? this.#dice.of(peer.held) : this.#find(peer);
    if (place.isFromFill) this.#count("fill keeps its item");
    this.#history.step("stale", peer, () => this.#editor.edit(place));
  }

  /** One edit that mixes new items, overwrites and all other calls. */
  several(peer) {
    const dice = this.#dice;
    const editor = this.#editor;
    const edit = () => editor.edit(this.#find(peer));
    const add = () => editor.add(this.#find(peer, isContainer));
    const overwrite = () => editor.edit(this.#find(peer, isRegister));
    const editHeld = () => editor.edit(peer.held.at(-1) ?? this.#find(peer));
    const nest = () => this.#history.inEdit(peer, edit);
    const parts = [edit, edit, edit, add, add, overwrite, overwrite, editHeld, nest];
    this.#batch("several", peer, () => dice.some(2, 7, () => dice.of(parts)()));
  }

  twice(peer) {
    const place = this.#find(peer);
    const other = this.#find(peer);
    this.#batch("twice", peer, () => this.#dice.some(2, 5, (nth) => this.#editor.edit(nth === 2 ? other : place)));
  }

  reversal(peer) {
    this.#batch("reversal", peer, () => this.#dice.some(1, 2, () => this.#editor.reverse(this.#find(peer))));
  }

  idle(peer) {
    this.#batch("idle", peer, () => this.#dice.some(1, 3, () => this.#editor.idle(this.#find(peer))));
  }

  /** Adds an item, edits it, and mostly removes it again. */
  shortLived(peer) {
    const dice = this.#dice;
    const editor = this.#editor;
    const place = this.#find(peer, hasItems);
    this.#batch("shortLived", peer, () => {
      const item = editor.add(place);
      if (!item) return;

      const inner = itemOf(place, item);
      dice.some(1, 3, () => editor.edit(editor.find(inner)));
      if (dice.oneIn(3)) editor.edit(place);
      if (dice.oneIn(3)) editor.read(place);
      if (!dice.oneIn(4)) editor.call(place, "remove", item.id);
      if (dice.oneIn(3)) editor.edit(inner);
    });
  }

  /** Removes a key, and writes it again. */
  rewrite(peer) {
    const dice = this.#dice;
    const editor = this.#editor;
    const place = this.#find(peer, (shape) => ["map", "wholeMap", "lwwMap"].includes(shape.kind) || isJson(shape));
    const { field, shape } = place;
    if (isList(shape)) return this.twice(peer);

    const keys = dice.some(3, 3, () => dice.key(shape));
    const key = keys.find((tried) => field.has?.(tried)) ?? keys[0];
    return this.#batch("rewrite", peer, () => {
      if (isJson(shape)) editor.call(place, "deleteIn", [key]);
      else if (dice.oneIn(5)) editor.call(place, "clear");
      else editor.call(place, "delete", key);

      if (dice.oneIn(4)) editor.read(place);

      if (isJson(shape)) editor.call(place, "setIn", [key], dice.json(2));
      else if (shape.kind === "map") editor.fill(itemOf(place, field.get(key)), 2);
      else editor.call(place, "set", key, shape.item ? dice.data(shape.item, 2) : dice.value());
    });
  }

  midRead(peer) {
    const dice = this.#dice;
    const editor = this.#editor;
    const place = this.#find(peer);
    this.#batch("midRead", peer, () => {
      dice.some(2, 3, () => {
        editor.edit(dice.oneIn(3) ? this.#find(peer) : place);
        editor.read(placeAt(peer.root, place.field.path.slice(0, dice.between(0, 4))));
      });
      if (dice.oneIn(2)) editor.edit(place);
    });
  }

  /** A call that is refused, alone or between others. */
  refused(peer) {
    const dice = this.#dice;
    const editor = this.#editor;
    const place = this.#find(peer, dice.of([isEditable, isContainer]));
    if (dice.oneIn(4)) return this.#history.step("refused", peer, () => editor.refused(place));

    return this.#batch("refused", peer, () => {
      if (dice.oneIn(2)) editor.edit(place);
      dice.some(1, 2, () => editor.refused(place));
      if (dice.oneIn(2)) editor.edit(dice.oneIn(2) ? place : this.#find(peer));
    });
  }

  /** Several new items in one container. */
  run(peer, place = this.#find(peer, isContainer)) {
    const how = this.#dice.of(["data", "fill", undefined]);
    this.#batchOrNot("run", peer, () => this.#dice.some(2, 7, () => this.#editor.add(place, how)));
  }

  /** Hundreds of small items, by one `assign` or with a call for each. Nothing is read in between. */
  large(peer) {
    const dice = this.#dice;
    const editor = this.#editor;
    const how = dice.of(this.#habits.assigns ? ["data", "fill", "assign"] : ["data", "fill"]);
    const place = this.#find(peer, (shape) => (isContainer(shape) && sizeOf(shape) <= SMALL) || (how === "assign" && isJson(shape)));
    const count = sizeOf(place.shape) <= SMALL ? dice.between(100, 300) : 20;
    if (count >= 100) this.#count(`large by ${how}`);

    if (how === "assign") this.#history.step("large", peer, () => editor.call(place, "assign", dice.largeData(place.shape, count)));
    else this.#batch("large", peer, () => dice.some(count, count, (nth) => editor.append(place, how, nth)));
    if (this.#habits.undoes && dice.oneIn(2)) this.undo(peer);
  }

  /** New items beside those of the innermost container of a long chain. */
  deepest(peer) {
    const top = placeAt(peer.root, ["chain"]);
    this.#history.step("deepest", peer, () => this.#editor.call(top, "assign", this.#dice.data(top.shape)));
    this.run(peer, this.#find(peer, ({ isDeepest }) => isDeepest));
  }

  /** Edits of a rich text, of which the first puts a table into it. */
  table(peer) {
    const place = this.#find(peer, isRich);
    if (isList(place.shape)) return this.single(peer);

    this.#history.step("table", peer, () => this.#editor.call(place, "insertTable", 0, 2, 2));
    return this.#batch("table", peer, () => this.#dice.some(1, 4, () => this.#editor.edit(place)));
  }

  /** Moves and removals in one list or tree. */
  arrange(peer) {
    const place = this.#find(peer, ({ kind }) => kind === "tree");
    if (this.#dice.oneIn(6)) this.#history.step("arrange", peer, () => this.#editor.call(place, "clear"));
    else this.#batch("arrange", peer, () => this.#dice.some(2, 6, () => this.#editor.edit(place)));
  }

  #assign(kind, peer, place, data, base) {
    const dice = this.#dice;
    const editor = this.#editor;
    const hasBase = base !== undefined;
    const assign = () => editor.call(place, "assign", data, ...(hasBase ? [{ base }] : []));
    const name = hasBase ? "assign with base" : kind;
    if (hasItems(place.shape)) this.#count((place.field.length ?? place.field.size) > 0 ? "assign beside items" : "assign to no items");
    if (!dice.oneIn(4)) return this.#history.step(name, peer, assign);

    return this.#batch(name, peer, () => {
      if (dice.oneIn(2)) editor.edit(editor.find(place));
      assign();
      if (dice.oneIn(2)) editor.edit(editor.find(place));
    });
  }

  #varied({ shape }, snapshot) {
    let data = snapshot;
    this.#dice.some(1, 4, () => (data = this.#dice.vary(shape, data)));
    return this.#dice.oneIn(3) ? copy(data) : data;
  }

  assign(peer) {
    if (!this.#habits.assigns) return this.run(peer);
    const place = this.#find(peer, this.#dice.of([isAny, isContainer]));
    const base = this.#dice.oneIn(4) ? place.field.snapshot() : undefined;
    return this.#assign("assign random", peer, place, this.#dice.data(place.shape), base);
  }

  vary(peer) {
    if (!this.#habits.assigns) return this.single(peer);
    const place = this.#find(peer, this.#dice.of([isAny, isContainer]));
    const base = place.field.snapshot();
    peer.forms.push({ place, base });
    return this.#assign("assign varied", peer, place, this.#varied(place, base));
  }

  /** Assigns with a base that is out of date. */
  form(peer) {
    if (!this.#habits.assigns) return this.several(peer);
    const fresh = this.#find(peer, isAny);
    const { place, base } = peer.forms.pop() ?? { place: fresh, base: fresh.field.snapshot() };
    if (place === fresh) this.single(peer, this.#editor.find(place));
    return this.#assign("assign varied", peer, place, this.#varied(place, base), base);
  }

  listen(peer) {
    if (!this.#habits.subscribes) return this.single(peer);
    const dice = this.#dice;
    const place = this.#find(peer, dice.of([isAny, isEditable, isText, isText]));
    this.#history.step("listen", peer, () => {
      if (dice.oneIn(3)) for (const end of peer.ends.splice(0, dice.of([1, 99]))) end();
      peer.subscribe(place);
    });
    return dice.some(1, 2, () => this.single(peer, this.#editor.find(place)));
  }

  exchange(peer) {
    const other = this.#other(peer);
    this.#history.send(other, peer);
    if (this.#dice.oneIn(2)) this.#history.send(peer, other);
  }

  /** Two documents edit one place, or one edits what the other may remove. Then they meet, and one may write there again. */
  clash(peer) {
    const dice = this.#dice;
    const other = this.#other(peer);
    const place = this.#find(peer, dice.of([isEditable, isRegister, ({ kind }) => kind === "mvRegister"]));
    const { path } = place.field;
    this.single(peer, place);
    this.single(other, placeAt(other.root, dice.oneIn(3) ? path.slice(0, dice.between(1, path.length)) : path));

    this.#history.send(other, peer);
    this.#history.send(peer, other);
    if (dice.oneIn(3)) this.#history.step("conflicts", peer, () => peer.readConflicts());
    if (dice.oneIn(3)) return;

    if (isRegister(place.shape)) this.#count("overwrite after a clash");
    this.single(peer, place);
    if (this.#habits.undoes && dice.oneIn(2)) this.undo(peer);
  }

  endStep(peer) {
    this.#history.step("endStep", peer, () => peer.histories.forEach((field) => this.#callHistory(peer, field, "endStep")));
  }

  undo(peer) {
    const dice = this.#dice;
    if (dice.oneIn(3) || !peer.histories.some(({ canUndo }) => canUndo)) this[dice.of(["single", "several", "run", "vary"])](peer);

    const history = peer.histories.findLast(({ canUndo }) => canUndo) ?? peer.histories[0];
    for (const method of dice.of([["undo"], ["undo"], ["undo", "redo"], ["undo", "undo", "redo"], ["undo", "redo", "undo"], ["redo"]])) {
      this.#history.step(method, peer, () => this.#callHistory(peer, history, method) && this.#count(`done ${method}`));
    }
  }

  /** Overwrites the same places again and again, while another document may write there too, and mostly undoes that. */
  drag(peer) {
    const dice = this.#dice;
    const editor = this.#editor;
    const history = this.#history;
    const points = placeAt(peer.root, ["points"]);
    const places = dice.some(1, 3, () => editor.find(dice.oneIn(2) ? points : peer.root, isDraggable) ?? this.#find(peer));
    const writers = places.map((place) => editor.overwriterOf(place));
    const mixes = dice.oneIn(3);
    const writeAll = () => {
      for (const write of writers) {
        write();
        if (mixes && dice.oneIn(3)) editor.edit(this.#find(peer));
      }
    };
    const frame = () => {
      history.tick();
      if (places.length > 1) history.inEdit(peer, writeAll);
      else writeAll();
    };
    const frames = () => dice.some(2, 5, frame);

    if (this.#habits.undoes && !dice.oneIn(3)) this.endStep(peer);
    for (let left = dice.between(1, 2); left > 0; left -= 1) {
      if (dice.oneIn(4)) this.#batch("drag", peer, frames);
      else history.step("drag", peer, frames);
      if (dice.oneIn(2)) this.#writeIntoDrag(peer, dice.of(places).field.path);
    }
    if (this.#habits.undoes && !dice.oneIn(5)) this.undo(peer);
  }

  #writeIntoDrag(peer, path) {
    const other = this.#other(peer);
    if (!this.#dice.oneIn(3)) this.#history.send(peer, other);
    this.#history.step("write into a drag", other, () => this.#editor.overwriterOf(placeAt(other.root, path))());
    if (!this.#dice.oneIn(4)) this.#history.send(other, peer);
  }
}
