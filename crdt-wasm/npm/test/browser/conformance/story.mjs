// One seeded story in one editor. No letter is used twice, so each says who wrote it and where it belongs.
import assert from "node:assert/strict";

import { chance } from "../../chance.mjs";
import { BINDINGS } from "./bindings.mjs";

/** Each round makes all these moves, in a random order. */
const MOVES = [
  "type", "type", "enter", "paste", "backspace", "delete", "lineEnd", "select", "select", "select", "compose", "limit",
  "undo", "undo", "redo", "regret", "remote", "remote", "remote", "flood",
];
const ROUNDS = 2;

const lettersOf = (text) => Array.from(text.replace(/[\r\n]/g, ""));
const charactersOf = (text) => text.match(/\r\n|./gsu) ?? [];
const only = (text, among) => lettersOf(text).filter((letter) => among.includes(letter)).join("");

/** What stands before the selection, in it, and behind it. */
function partsOf({ shown, selection }) {
  // An editor that shows "\r\n" treats a caret inside as one before it.
  const [from, to] = selection.map((at) => (at > 0 && shown.startsWith("\r\n", at - 1) ? at - 1 : at)).sort((a, b) => a - b);
  return [shown.slice(0, from), shown.slice(from, to), shown.slice(to)];
}

export class Story {
  #desk;
  #name;
  #seed;
  #below;
  #shows;
  #now;
  #written = 0;
  /** The letters that others wrote and have not deleted. */
  #theirs = new Set();
  /** The letters that the user has ever deleted. */
  #deleted = new Set();

  constructor(desk, name, seed) {
    [this.#desk, this.#name, this.#seed, this.#below, this.#shows] = [desk, name, seed, chance(seed), BINDINGS[name].shows];
  }

  async play() {
    const content = Array.from({ length: 6 }, () => this.#theirWord()).join("");
    await this.#desk.mount(this.#name, content, this.#seed);
    await this.#check(({ text }) => assert.equal(text, content));
    const moves = Array.from({ length: ROUNDS }, () => this.#shuffled(MOVES)).flat();
    if (BINDINGS[this.#name].keepsHistory) moves.push("undoAll");
    for (const [at, move] of moves.entries()) {
      await this[move]().catch((cause) => {
        throw new Error(`after ${moves.slice(0, at + 1).join(" ")}, last seen ${JSON.stringify(this.#now)}: ${cause.message}`, { cause });
      });
    }
  }

  async type() {
    const word = this.#word();
    await this.#replaces(partsOf(this.#now), word, () => this.#desk.type(word));
  }

  async enter() {
    const [front, selected, back] = partsOf(this.#now);
    // TipTap's own command does nothing if whole lines are selected, from the start of one to the start of another.
    const isWholeLines = (front === "" || front.endsWith("\n")) && selected.endsWith("\n");
    if (isWholeLines && this.#name === "tiptap") return;
    if (this.#shows("\n")) await this.#replaces([front, selected, back], "\n", () => this.#desk.press("Enter"));
  }

  async paste() {
    const words = [this.#word(), this.#word()];
    const lineEnd = this.#shows("\n") && this.#pick(["", "\n", "\r\n"]);
    await this.#replaces(partsOf(this.#now), words.join(lineEnd && "\n"), () => this.#desk.paste(words.join(lineEnd)));
  }

  async backspace() {
    const [front, selected, back] = partsOf(this.#now);
    const gone = selected ? "" : (charactersOf(front).at(-1) ?? "");
    await this.#replaces([front.slice(0, front.length - gone.length), selected + gone, back], "", () => this.#desk.press("Backspace"));
  }

  async delete() {
    const [front, selected, back] = partsOf(this.#now);
    // In an empty last line, TipTap's own command removes that line. Other editors do nothing.
    if (!selected && !back && front.endsWith("\n") && this.#name === "tiptap") return;
    const gone = selected ? "" : (charactersOf(back)[0] ?? "");
    await this.#replaces([front, selected + gone, back.slice(gone.length)], "", () => this.#desk.press("Delete"));
  }

  async lineEnd() {
    await this.select(0);
    const [front, , back] = partsOf(this.#now);
    await this.#desk.press("End");
    await this.#check((now) => assert.equal(partsOf(now)[0], front + back.split(/\r?\n/)[0]));
    await this[this.#pick(["type", "delete", "backspace"])]();
  }

  async select(count = this.#pick([0, 0, 1, 3, 8])) {
    const characters = charactersOf(this.#now.shown);
    const first = this.#below(characters.length + 1);
    const ends = this.#shuffled([first, first + count]).map((end) => characters.slice(0, end).join("").length);
    await this.#desk.select(...ends);
    await this.#check(({ selection }) => assert.deepEqual(selection, ends));
  }

  /** Others type before, inside or behind the letters of an input method, or anywhere. */
  async compose() {
    await this.select(0);
    const [front, , back] = partsOf(this.#now);
    await this.#desk.compose("ni");
    if (BINDINGS[this.#name].composesAlone) return this.#composeAlone(front, back);
    const { text } = await this.#check(({ shown }) => assert.equal(shown, `${front}ni${back}`));
    const at = this.#pick([0, text.length, ...[0, 1, 1, 2].map((more) => text.indexOf("ni") + more)]);
    const both = await this.#desk.elsewhere([at, 0, this.#theirWord()]);
    await this.#desk.compose("nih");
    await this.#desk.sees((now) => assert.match(now.text, /h/));
    const word = this.#word();
    await this.#desk.commit(word);
    await this.#check((now) => {
      assert.equal(lettersOf(now.text).join(""), lettersOf(both.replace("n", word).replace("i", "")).join(""));
      assert.ok(partsOf(now)[0].endsWith(word), "the caret is behind the composed word");
    });
  }

  /** Others see no letters of the input method, and type at the ends of the text. */
  async #composeAlone(front, back) {
    const [{ text }, word] = [this.#now, this.#word()];
    await this.#desk.elsewhere([text.length, 0, this.#theirWord()], [0, 0, this.#theirWord()]);
    await this.#desk.compose("nih");
    await this.#desk.commit(word);
    await this.#check((now) => {
      assert.equal(only(now.text, `${text}${word}nih`), lettersOf(front + word + back).join(""));
      assert.ok(partsOf(now)[0].endsWith(word), "the caret is behind the composed word");
    });
  }

  /** A filter holds back the user, and nobody else. */
  async limit() {
    await this.#desk.run(() => editor.limit(true));
    await this.remote();
    await this.select(0);
    const before = this.#now.text;
    await this.#desk.type("x");
    await this.#check(({ text }) => assert.equal(text, before));
    await this.select(0);
    await this.backspace();
    await this.#desk.run(() => editor.limit(false));
  }

  async undo() {
    await this.#desk.press("Control+z");
    await this.#check();
  }

  async redo() {
    await this.#desk.press("Control+Shift+Z");
    await this.#check();
  }

  /** An undone deletion brings the letters back with their anchors. */
  async regret() {
    await this.select(5);
    const [{ text, shown }, letters] = [this.#now, lettersOf(partsOf(this.#now)[1])];
    if (letters.length === 0) return;
    await this.#desk.run((places) => {
      window.anchors = places.map((at) => body.anchor(at, "after"));
      editor.endStep();
    }, letters.map((letter) => text.indexOf(letter)));
    await this.backspace();
    await this.#desk.press("Control+z");
    await this.#check((now) => assert.equal(now.shown, shown));
    const places = await this.#desk.run(() => anchors.map((anchor) => body.resolve(anchor)));
    assert.deepEqual(places, letters.map((letter) => this.#now.text.indexOf(letter)));
  }

  async undoAll() {
    await this.#desk.run((times) => {
      const key = { key: "z", ctrlKey: true, bubbles: true, cancelable: true };
      while (times-- > 0) document.activeElement.dispatchEvent(new KeyboardEvent("keydown", key));
    }, 2 * ROUNDS * MOVES.length);
    await this.#check(({ text }) => assert.equal(lettersOf(text).sort().join(""), [...this.#theirs].sort().join("")));
  }

  /** A batch of edits arrives. The first ones are at the ends of the selection. */
  async remote(count = this.#pick([1, 1, 2, 5, 20])) {
    const [front, selected] = partsOf(this.#now);
    const characters = Array.from(this.#now.text);
    const edits = Array.from({ length: count }, (_, made) => {
      const behind = lettersOf(this.#pick([front, front + selected])).at(-1);
      const at = made < 2 && this.#below(3) ? Math.max(0, characters.indexOf(behind) + 1 - this.#below(2)) : this.#below(characters.length + 1);
      const word = this.#below(4) ? this.#theirWord() : "";
      const gone = characters.splice(at, this.#pick([0, 0, 1, 3]), ...word);
      return [characters.slice(0, at).join("").length, gone.join("").length, word];
    });
    await this.#arrives(edits);
  }

  /** Hundreds of scattered edits on both sides of the selection. */
  async flood() {
    if (this.#now.text === "") return;
    const count = 100 + this.#below(100);
    const { length } = this.#now.text;
    const filler = () => this.#letters(2 * count, 0x4e00);
    await this.#arrives([[length, 0, filler()], [0, 0, filler()]]);
    await this.#arrives([2 * count + length, 0].flatMap((start) => Array.from({ length: count }, (_, at) => [start + at, 1, ""])));
    await this.#arrives([[count + length, count, ""], [0, count, ""]]);
  }

  async #arrives(edits) {
    const before = this.#now;
    const parts = partsOf(before);
    const wanted = await this.#desk.elsewhere(...edits);
    for (const letter of before.text + edits.map(([, , word]) => word).join("")) if (!wanted.includes(letter)) this.#theirs.delete(letter);
    await this.#check((now) => {
      assert.equal(now.text, wanted);
      const [front, selected] = partsOf(now);
      assert.deepEqual(partsOf(now).map((part) => only(part, before.text)), parts.map((part) => only(part, wanted)));
      const ends = [0, -1].map((at) => charactersOf(selected).at(at) ?? "");
      assert.ok(lettersOf(ends.join("")).every((letter) => before.text.includes(letter)), "new letters stay outside of the selection");
      if (selected) assert.equal(now.selection[0] < now.selection[1], before.selection[0] < before.selection[1], "the direction stays");
      const last = only(charactersOf(parts[0]).at(-1) ?? "", wanted);
      if (!parts[1]) assert.ok(!selected && front.endsWith(last), "the caret stays behind its letter");
    });
  }

  /** The user replaces the middle part. Up to the nearest letters on both sides, even the line ends of the text stay. */
  async #replaces([front, gone, back], put, act) {
    const { text } = this.#now;
    const [last, next] = [lettersOf(front).at(-1), lettersOf(back)[0]];
    for (const letter of gone) this.#deleted.add(letter);
    await act();
    await this.#check((now) => {
      assert.equal(now.shown, front + put + back);
      assert.deepEqual(partsOf(now), partsOf({ shown: now.shown, selection: [0, 0].fill((front + put).length) }));
      if (last) assert.ok(now.text.startsWith(text.slice(0, text.indexOf(last))));
      if (next) assert.ok(now.text.endsWith(text.slice(text.indexOf(next))));
      if (put === "" && lettersOf(gone)[0] === gone && !text.includes(`\r${gone}\n`)) assert.equal(now.text, text.replace(gone, ""));
    });
  }

  /** What holds after every move, and `more`. */
  async #check(more) {
    return (this.#now = await this.#desk.sees((now) => {
      assert.equal(now.shown, this.#shows(now.text.slice(now.skipped)));
      assert.ok(now.selection.every((at) => now.shown.slice(0, at).isWellFormed()), "the selection splits no character");
      const letters = lettersOf(now.text);
      assert.equal(new Set(letters).size, letters.length, "no letter is there twice");
      const lost = [...this.#theirs].filter((letter) => !this.#deleted.has(letter) && !now.text.includes(letter));
      assert.equal(lost.join(""), "", "what others wrote is there");
      more?.(now);
    }));
  }

  #letters(count, first) {
    return Array.from({ length: count }, () => String.fromCodePoint(first + this.#written++)).join("");
  }

  /** Some words are made of surrogate pairs. */
  #word() {
    return this.#letters(1 + this.#below(3), this.#pick([0x4e00, 0x4e00, 0x20000]));
  }

  #theirWord() {
    const word = this.#word();
    for (const letter of word) this.#theirs.add(letter);
    return word + this.#pick(["", "", "", "", "\n", "\r\n", "\r\n", "\r"]);
  }

  #pick(all) {
    return all[this.#below(all.length)];
  }

  #shuffled(all) {
    const left = [...all];
    return all.flatMap(() => left.splice(this.#below(left.length), 1));
  }
}
