import { later } from "../base/host.js";
import { listen, type Target } from "./events.js";

/**
 * Keyboards of Android compose a word for as long as the caret touches it. Its letters are final, so after this pause
 * the composition may be broken off. Elsewhere they may stand for a character that is still being chosen.
 */
const PAUSE_MS = 3_000;
const UNFINISHED = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}\p{sc=Bopomofo}]/u;

declare const navigator: { readonly userAgent?: string } | undefined;

const isFinal = (letters: string) => typeof navigator === "object" && /Android/.test(navigator.userAgent ?? "") && !UNFINISHED.test(letters);

/**
 * What an input method is composing in an element. Changes of others wait for its end: the input method would replace
 * them with its own letters, or a redraw would break it off and leave those behind.
 */
export class Composition {
  readonly #ended: () => void;
  readonly #stops: (() => void)[];
  #isOpen = false;
  #cancel: (() => void) | undefined;

  constructor(element: Target, ended: () => void) {
    this.#ended = ended;
    // An editor reads the last letters from the page only after the event.
    const endSoon = () => this.isOpen && this.#endIn(0);
    this.#stops = [
      listen(element, "compositionstart", ({ data }) => this.#update(data ?? "")),
      listen(element, "compositionupdate", ({ data }) => this.#update(data ?? "")),
      listen(element, "compositionend", endSoon),
      // A composition that a program breaks off has no event for its end.
      listen(element, "blur", endSoon),
      listen(element, "input", ({ isComposing }) => isComposing === false && endSoon()),
    ];
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  end(): void {
    this.#cancel?.();
    this.#isOpen = false;
    this.#ended();
  }

  close(): void {
    this.#cancel?.();
    for (const stop of this.#stops) stop();
  }

  #update(letters: string): void {
    this.#cancel?.();
    this.#isOpen = true;
    if (isFinal(letters)) this.#endIn(PAUSE_MS);
  }

  #endIn(ms: number): void {
    this.#cancel?.();
    this.#cancel = later(() => this.end(), ms);
  }
}
