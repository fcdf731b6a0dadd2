// A step of ProseMirror replaces one range. When its history takes an insertion back, that range has grown around all
// that others typed inside. So the history is given steps that can split into several ranges.
import type { Node, Slice } from "prosemirror-model";
import { EditorState, type Transaction } from "prosemirror-state";

import { inverse, piecesOf, rebase, type Splices, splicesOf } from "../pieces.js";
import { compose, spliced } from "../../fields/splice.js";
import { changeOf, lengthOf, positionAt, positionsIn, sliceOf, type StepMap, textOf } from "./lines.js";

type Step = Transaction["steps"][number];
type Mapping = Transaction["mapping"];

/** What a step has done to the text. */
interface Effect {
  readonly splices: Splices;
  /** Of an undo: it and so many steps before it, back to the one that it undoes, amount to `rest`. */
  readonly cancels?: { readonly steps: number; readonly rest: Splices } | undefined;
}

/** By the map of each step, which is all that a history keeps of the steps of others. */
const effects = new WeakMap<StepMap, Effect>();

/** Each step copies the list of all paragraphs. Above so many pieces, one step replaces them all. */
const STEPS_MAX = 100;

/** Does to the document what was done to the text. */
export function follow(tr: Transaction, splices: Splices): void {
  const pieces = piecesOf(splices);
  if (pieces.length > STEPS_MAX) return void tr.step(new TextStep({ splices }));
  for (const { from, to, insert } of pieces.reverse()) {
    tr.replace(positionAt(tr.doc, from), positionAt(tr.doc, to), sliceOf(tr.doc, insert));
    effects.set(tr.mapping.maps.at(-1) as StepMap, { splices: [{ retain: from }, { insert }, { delete: to - from }] });
  }
}

/** Prepares the steps of a transaction for the history, which must not have seen them. @returns what each does to the text. */
export function adopt({ steps, docs, doc, mapping }: Transaction): Splices[] {
  return steps.map((step, at) => {
    const map = mapping.maps[at] as StepMap;
    const known = effects.get(map);
    if (known) return known.splices;
    const effect = { splices: changeOf(docs[at] as Node, docs[at + 1] ?? doc, map) };
    effects.set(map, effect);
    step.invert = (before) => new TextStep(effect).invert(before);
    return effect.splices;
  });
}

/** Whether {@link adopt} has seen the transaction. A plugin may also serve editors that share nothing. */
export const isAdopted = ({ mapping }: Transaction): boolean => mapping.maps.some((map) => effects.has(map));

/** Any change of the text as one step. */
class TextStep implements Step {
  readonly #effect: Effect;
  /** Positions depend on the document, so these are known once the step was applied. */
  #map: StepMap | undefined;
  #whole: { from: number; to: number; slice: Slice } | undefined;

  constructor(effect: Effect) {
    this.#effect = effect;
  }

  apply(before: Node): ReturnType<Step["apply"]> {
    const { splices } = this.#effect;
    const pieces = piecesOf(splices);
    const [first, last] = [pieces[0]?.from ?? 0, pieces.at(-1)?.to ?? 0];
    if (last > lengthOf(before)) return { doc: null, failed: "the step reaches beyond the end of the text" };
    const inside = splicesOf(pieces.map(({ from, to, insert }) => ({ from: from - first, to: to - first, insert })));
    const slice = sliceOf(before, spliced(textOf(before, first, last), inside));
    this.#whole = { from: positionAt(before, first), to: positionAt(before, last), slice };
    const doc = before.replace(this.#whole.from, this.#whole.to, slice);
    const position = positionsIn(before);
    const ranges = pieces.flatMap(({ from, to, insert }) => {
      const start = position(from);
      return [start, position(to) - start, insert.length + insert.split("\n").length - 1];
    });
    this.#map = mapOf(ranges, doc);
    effects.set(this.#map, this.#effect);
    return { doc, failed: null };
  }

  getMap(): StepMap {
    if (!this.#map) throw new RangeError("this step has a map only after it was applied");
    return this.#map;
  }

  invert(before: Node): Step {
    return new TextStep({ splices: inverse(this.#effect.splices, (from, to) => textOf(before, from, to)) });
  }

  map(over: Mapping | StepMap): Step | null {
    const maps = "maps" in over ? over.maps.slice(over.from, over.to) : [over];
    const since: Splices[] = [];
    for (let at = maps.length - 1; at >= 0; at--) {
      const effect = effects.get(maps[at] as StepMap);
      if (!effect) return null;
      const cancels = effect.cancels && effect.cancels.steps <= at ? effect.cancels : undefined;
      since.push(cancels?.rest ?? effect.splices);
      at -= cancels?.steps ?? 0;
    }
    const [splices, rest] = rebase(this.#effect.splices, compose(since.reverse()));
    return new TextStep({ splices, cancels: { steps: maps.length + 1, rest } });
  }

  /** The history asks a merged step for its map before it applies it. */
  merge(): null {
    return null;
  }

  /** An ordinary step with the same result. */
  toJSON(): unknown {
    return { stepType: "replace", ...this.#whole, slice: this.#whole?.slice.toJSON() };
  }
}

type MapClass = new (ranges: readonly number[]) => StepMap & { recover?(value: number): number };
let mapClass: MapClass | undefined;

/** A map of these ranges, which lead to `doc`. */
function mapOf(ranges: readonly number[], doc: Node): StepMap {
  // The class is in prosemirror-transform, which applications need not have installed.
  mapClass ??= EditorState.create({ doc }).tr.insertText(" ").mapping.maps[0]?.constructor as MapClass;
  // All maps without ranges are one object.
  const map = new mapClass(ranges.length > 0 ? ranges : [0, 0, 0]);
  // To restore a selection, the history assumes that an undo has the ranges of its step. Keep the result in the document.
  const [recover, { size }] = [map.recover?.bind(map), doc.content];
  map.recover = (value) => Math.min(recover?.(value) || 0, size);
  return map;
}
