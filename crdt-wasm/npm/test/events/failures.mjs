// Edits that throw, thrown in before any call of a history: between its edits, inside them, and inside the functions that fill items.
// They have dice and a transcript of their own, so the history around them is the same with and without them.
import { Editor, placeAt, THROWN } from "./editor.mjs";
import { isAny } from "./shapes.mjs";
import { Transcript } from "./transcript.mjs";
import { UnusualDice } from "./unusual.mjs";

const isContainer = (shape) => shape.item !== undefined;
const isRegister = ({ kind }) => kind.endsWith("Register");

export class Failures {
  #dice = new UnusualDice();
  #editor;
  #history;
  /** The calls of the failing edits. */
  #transcript;

  constructor(history, seed) {
    this.#history = history;
    this.#transcript = new Transcript(history.shape, history.habits);
    this.#transcript.begin("failure", "any");
    this.#editor = new Editor(this.#dice.reset(-seed), this.#transcript, history.habits);
  }

  /** Now and then makes an edit that throws, mostly at or around the place that the history edits next. */
  before(peer, place) {
    const { transcript } = this.#history;
    if (!this.#dice.oneIn(transcript.step.calls.length < 20 ? 4 : 60)) return;

    const path = place.field.path ?? [];
    const near = placeAt(peer.root, path.slice(0, this.#dice.between(1, Math.max(1, path.length))));
    transcript.count(peer.doc.inside.core.isEditing ? "failure nested" : "failure outermost");
    this.#fail(peer, near, 2);

    for (const { field } of this.#transcript.step.calls.splice(0)) transcript.count(`failed ${field.type?.kind ?? "struct"}`);
    for (const fault of this.#transcript.faults.splice(0)) transcript.fault(`in an edit that throws, ${fault}`);
  }

  #fail(peer, near, depth) {
    const body = () => {
      this.#edit(peer, near, depth);
      throw THROWN;
    };
    try {
      peer.doc.edit(body, { origin: this.#dice.of([undefined, "typed", "other"]) });
    } catch (error) {
      if (error !== THROWN) throw error;
    }
  }

  #edit(peer, near, depth) {
    const dice = this.#dice;
    const editor = this.#editor;
    const at = (fits, call) => () => {
      const place = editor.find(dice.oneIn(3) ? peer.root : near, fits);
      if (place) call(place);
    };

    const edit = at(undefined, (place) => editor.edit(place));
    const parts = [
      edit,
      edit,
      edit,
      at(isContainer, (place) => dice.some(1, 3, () => editor.add(place))),
      at(isRegister, (place) => editor.edit(place)),
      at(isAny, (place) => editor.read(place)),
      at(isAny, (place) => editor.read(place)),
      at(undefined, (place) => editor.reverse(place)),
      at(undefined, (place) => editor.refused(place)),
      at(({ kind }) => !/^(struct|g[A-Z]|pn|bounded|dw|rw|grow)/.test(kind), (place) => "clear" in place.field && editor.call(place, "clear")),
    ];
    if (editor.mayAssign) parts.push(at(isAny, (place) => editor.call(place, "assign", dice.data(place.shape))));
    if (depth > 0) parts.push(() => this.#fail(peer, near, depth - 1), () => peer.doc.edit(() => this.#edit(peer, near, depth - 1)));
    dice.some(1, 6, () => dice.of(parts)());
  }
}
