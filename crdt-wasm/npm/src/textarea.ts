import { difference } from "./editors/difference.js";
import { AS_LINE_FEEDS, HIDDEN } from "./editors/breaks.js";
import { Composition } from "./editors/composition.js";
import { listen, type Target } from "./editors/events.js";
import { Mirror } from "./editors/mirror.js";
import { growthOf, moved, movedSelection, piecesOf, type Splices } from "./editors/pieces.js";
import type { TextField } from "./fields/text.js";
import { UndoHistory } from "./fields/undo.js";
import { later } from "./base/host.js";
import { spliced } from "./fields/splice.js";

/** The parts of a `<textarea>` or a text `<input>` that the binding uses. */
export interface TextArea {
  readonly tagName: string;
  readonly value: string;
  readonly selectionStart?: number | null;
  readonly selectionEnd: number | null;
  readonly selectionDirection?: string | null;
  readonly form?: unknown;
  readonly ownerDocument?: Target | null;
  getRootNode?(): Target;
  setSelectionRange?(start: number, end: number, direction?: "forward" | "backward" | "none"): void;
  setRangeText(text: string, start: number, end: number, selection: "preserve"): void;
  addEventListener(type: string, listener: () => void): void;
  removeEventListener(type: string, listener: () => void): void;
}

/**
 * Binds a text field to a `<textarea>` or `<input>`, in both directions. What others type appears at once, and the selection stays
 * where the user left it.
 *
 * ```ts
 * const unbind = bindTextarea(doc.root.body, document.querySelector("textarea"));
 * ```
 *
 * Code that sets the element's value must dispatch an `input` event, or the element reverts to the field's text. It also reverts when
 * its form is reset.
 * @returns a function that ends the binding.
 */
export function bindTextarea(text: TextField, area: TextArea): () => void {
  const mirror = new Mirror(text, area.tagName === "INPUT" ? HIDDEN : AS_LINE_FEEDS, area, show);
  const composition = new Composition(area, show);
  /** Is there from the reset of the form until the area shows the text again. */
  let cancelRefill: (() => void) | undefined;
  /** An input event is on its way to the area. Other listeners may hear of it first, and edit the text. */
  let isTyping = false;

  function show(origin?: unknown): void {
    if (composition.isOpen) return;
    if (isTyping) share(false);
    if (area.value !== mirror.shown) mirror.reset(area.value);
    const offer = mirror.offer();
    if (!offer) return;
    change(area, offer.splices, origin instanceof UndoHistory);
    offer.accept();
  }

  function share(isUndo: boolean): void {
    isTyping = false;
    mirror.share(difference(mirror.shown, area.value, area.selectionEnd ?? 0), isUndo);
  }

  function refill(): void {
    if (!cancelRefill) return;
    cancelRefill();
    cancelRefill = undefined;
    composition.end();
  }

  const stops = [
    listen(area, "beforeinput", refill),
    listen(area, "input", ({ inputType }) => {
      share(inputType === "historyUndo" || inputType === "historyRedo");
      show();
    }),
  ];
  // The area may get into a form later, and a reset does not leave a shadow tree.
  for (const root of new Set([area.ownerDocument, area.getRootNode?.()])) {
    stops.push(
      listen(root, "input", ({ target }) => (isTyping ||= target === area && root !== area), true),
      listen(root, "reset", ({ target }) => target === area.form && (cancelRefill ??= later(refill, 0)), true),
    );
  }
  mirror.reset(area.value);
  show();
  return () => {
    cancelRefill?.();
    for (const stop of stops) stop();
    composition.close();
    mirror.close();
  };
}

/** Changes the value once, since a browser lays out all of it each time. */
function change(area: TextArea, splices: Splices, isUndo: boolean): void {
  const pieces = piecesOf(splices);
  if (!area.setSelectionRange) {
    for (const { from, to, insert } of pieces.reverse()) area.setRangeText(insert, from, to, "preserve");
    return;
  }
  let { anchor, head } = movedSelection({ anchor: area.selectionStart ?? area.selectionEnd ?? 0, head: area.selectionEnd ?? 0 }, pieces);
  // What the user brings back stands before the caret, as if it were typed.
  if (isUndo && anchor === head) anchor = head = moved(area.selectionEnd ?? 0, pieces, "after");
  const isBackward = area.selectionDirection === "backward";
  const [from, to] = [pieces[0]?.from ?? 0, pieces.at(-1)?.to ?? 0];
  area.setRangeText(spliced(area.value, splices).slice(from, to + growthOf(splices)), from, to, "preserve");
  if (isBackward || area.selectionStart !== anchor || area.selectionEnd !== head) area.setSelectionRange(anchor, head, isBackward ? "backward" : "forward");
}
