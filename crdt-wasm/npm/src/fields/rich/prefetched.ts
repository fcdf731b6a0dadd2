// Builds the snapshot of a rich text from answers that came with the entries around it; see `answers_for_blocks` in
// `rich.rs`. The field takes over the cache of that snapshot once it has an object.
import { Reader } from "../../base/bytes.js";
import type { Base } from "../base.js";
import { revisionsOfSnapshots } from "../order.js";
import type { Block } from "./blocks.js";
import { Cache } from "./cache.js";
import { Stored } from "./stored.js";

/** The caches of snapshots that were built here. */
export const cachesOfSnapshots = new WeakMap<readonly Block[], Cache>();

/** It answers from memory, and only what a first reading asks. */
class Prefetched extends Stored {
  readonly #answers = new Map<string, Uint8Array>();

  constructor(container: Base<unknown>, from: Reader) {
    super(container);
    while (!from.done) this.#answers.set(`${from.byte()} ${from.blockText()}`, from.block());
  }

  override ask(question: number, id = ""): Reader {
    return new Reader((this.#answers.get(`${question} ${id}`) ?? this.#answers.get(`${question} /`)) as Uint8Array);
  }
}

export function blocksOfAnswers(container: Base<unknown>, answers: Reader): readonly Block[] {
  const cache = new Cache(new Prefetched(container, answers));
  const blocks = cache.snapshot(undefined);
  cachesOfSnapshots.set(blocks, cache);
  revisionsOfSnapshots.set(blocks, cache.revision);
  return blocks;
}
