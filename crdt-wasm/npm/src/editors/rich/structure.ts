// What an edit stores on the start of each line, so that blocks and wrappers stay the ones that they were.
import type { Node } from "prosemirror-model";
import type { Transaction } from "prosemirror-state";
import type { Value } from "../../base/values.js";
import { type Attrs, changesOf, equal, get, NONE, only, without } from "../../fields/rich/blocks.js";
import { gapsOf, isBlank } from "../../fields/rich/draft.js";
import { GONE, IDS } from "../../fields/rich/lines.js";
import { DEFAULTS, hashOf, idsIn, keyOf, knowsAttr, pathOf, prefixOf, type Wrapper } from "./attrs.js";
import { isItem, type Leaf, type Located } from "./flatten.js";
import { typesOf } from "./grammar.js";
import type { Handover } from "./handover.js";
import { wrapperIds } from "./nesting.js";
import { sources } from "./render.js";
import { hiddenAttrs } from "./safety.js";
import type { Placed } from "./tokens.js";

const storedOf = (leaf: Leaf | undefined) => (leaf && sources.get(leaf.node)?.line.attrs) ?? NONE;

/** The keys of those attributes of a leaf and its wrappers that are null or have their defaults, and those of the {@link DEFAULTS}. */
function defaultKeys({ node, attrs, around }: Leaf): string[] {
  const keysOf = ({ attrs: own, type }: Node, prefix?: string) => {
    const names = Object.keys(own).filter((name) => own[name] === null || equal(own[name], type.spec.attrs![name]!.default));
    return [...names, DEFAULTS].map((name) => keyOf(name, prefix));
  };
  return [...keysOf(node), ...around.flatMap((wrapper, level) => keysOf(wrapper.node, prefixOf(pathOf(attrs), level)))];
}

/**
 * The stored attributes of a leaf's line, as far as the schema has a place for them. Nothing if its type or a wrapper is unknown.
 * A default that stands in for a missing or hidden value counts as stored, if the `edited` leaf still has it. To write it would erase
 * the hidden value, or compete with a concurrent change.
 */
function knownAttrs(leaf: Leaf, edited = leaf): Attrs | undefined {
  const [attrs, { schema }] = [storedOf(leaf), leaf.node.type];
  const names = [...pathOf(attrs).map(([name]) => name), ...(typeof attrs.type === "string" ? [attrs.type] : [])];
  if (!names.every((name) => schema.nodes[name])) return undefined;

  const known = only(attrs, (key) => knowsAttr(schema, key));
  const line = sources.get(leaf.node)?.line;
  // The first edit of an empty cell writes its first block, with the defaults of that writer.
  if (equal(known, leaf.attrs) || (line && isBlank(line))) return known;

  const hidden = hiddenAttrs(known, leaf.attrs);
  const mayStandIn = (key: string) => !Object.hasOwn(known, key) || Object.hasOwn(hidden, key) || key.endsWith(DEFAULTS);
  const standIns = defaultKeys(edited).filter((key) => mayStandIn(key) && equal(get(leaf.attrs, key), get(edited.attrs, key)));
  return { ...without(known, ...standIns), ...only(leaf.attrs, (key) => standIns.includes(key)) };
}

export function isRepaired(leaf: Leaf): boolean {
  const source = sources.get(leaf.node);
  return !source?.isFirst || source.line.id < 0 || !equal(knownAttrs(leaf) ?? leaf.attrs, leaf.attrs);
}

let made = 0;

export class Structure {
  /** For each new wrapper, the old one that it is. */
  readonly #olds = new Map<Located | undefined, Located>();
  readonly #ids = new Map<Located | undefined, number>();

  constructor(before: readonly Leaf[], after: readonly Leaf[], mapping: Transaction["mapping"]) {
    const news = new Map(after.flatMap(({ around }) => around).map((wrapper) => [wrapper.pos, wrapper]));
    for (const old of new Set(before.flatMap(({ around }) => around))) {
      const wrapper = news.get(mapping.map(old.pos, 1));
      if (wrapper && wrapper.pos + 1 === mapping.map(old.pos + 1, -1)) this.#olds.set(wrapper, old);
    }
  }

  /** Whether the line of a leaf that stays may have to be written. */
  isDue(old: Leaf, leaf: Leaf): boolean {
    return isRepaired(old) || !knownAttrs(old) || this.#hasOtherIds(storedOf(old), leaf);
  }

  /** Gives each new start of a line all attributes that it shall store. `pins` also stores what the reader has repaired. */
  complete(olds: readonly Placed[], news: Placed[], above: Leaf | undefined, pins: boolean): Handover[] {
    const [were, are] = [olds, news].map((tokens) => tokens.filter(({ char }) => char === "\n"));
    const stayed = this.#followLines(are!);
    let previous = storedOf(above);
    for (const [gone, fresh, kept] of gapsOf(were!, are!)) {
      for (const token of kept ? [...fresh, kept] : fresh) {
        const { old, leaf } = token;
        const changes = changesOf(old ? (pins && knownAttrs(old.leaf, leaf)) || old.leaf.attrs : NONE, leaf.attrs);
        const attrs: Record<string, Value> = { ...old?.attrs, ...Object.fromEntries(changes), [GONE]: null };
        if (pins) keepUnknown(attrs, leaf, old?.attrs ?? previous, old && gone);
        if (!equal(attrs.path, old?.attrs.path) || this.#hasOtherIds(attrs, leaf)) {
          const path = pathOf(attrs);
          const isHeir = (wrapper: Located, level: number) => path[level]![1] === "new" && stayed.has(wrapper) && !old?.leaf.around.includes(this.#olds.get(wrapper)!);
          const ids = path.length === leaf.around.length ? leaf.around.map((wrapper, level) => this.#idOf(wrapper) * (isHeir(wrapper, level) ? -1 : 1)) : [];
          attrs[IDS] = ids.some(Boolean) ? [hashOf(path), ...ids] : null;
        }
        previous = token.attrs = only(attrs, (_, value) => value !== null);
      }
    }
    return this.#handovers(olds, news);
  }

  /** Gives ids to the new wrappers that an old line starts. @returns the wrappers whose first block is still in them. */
  #followLines(lines: readonly Placed[]): Set<Located> {
    const [stayed, news] = [new Set<Located>(), new Map(Array.from(this.#olds, ([wrapper, old]) => [old, wrapper]))];
    for (const { old, leaf } of lines) {
      const started = ({ attrs, around }: Leaf) => pathOf(attrs).flatMap(([, how], level) => (how === "more" ? [] : around[level]!));
      for (const was of old ? started(old.leaf) : []) {
        const [mapped, own] = [news.get(was)!, leaf.around[old!.leaf.around.indexOf(was)]!];
        if (leaf.around.includes(mapped)) stayed.add(mapped);
        // Enter before the first letter of an item leaves its start behind, but the item goes with its text.
        else if (started(leaf).includes(own) && own.node.type === was.node.type && !this.#olds.has(own)) this.#olds.set(own, was).delete(mapped);
      }
      // The line may have started another wrapper before, which still has the id that follows from the line.
      for (const wrapper of old ? started(leaf) : []) this.#ids.set(wrapper, hashOf([wrapper.pos, wrapper.node.nodeSize, made++]));
    }
    return stayed;
  }

  #idOf(wrapper: Located | undefined): number {
    return wrapperIds.get(this.#olds.get(wrapper)?.node as Node) ?? this.#ids.get(wrapper) ?? 0;
  }

  #hasOtherIds(stored: Attrs, { around }: Leaf): boolean {
    const ids = idsIn(stored);
    return ids.length === around.length && ids.some((id, level) => id && Math.abs(id) !== this.#idOf(around[level]));
  }

  /** The start of a wrapper outlasts its first block, so what others write there stays inside. Lists and plain quotes need no such start. */
  #handovers(olds: readonly Placed[], news: Placed[]): Handover[] {
    const pairs: [Placed, Placed][] = [];
    for (const [gone, fresh, kept] of gapsOf(olds, news)) {
      if (kept?.char !== "\n" || fresh.length > 0) continue;
      const { around } = kept.leaf;
      const starts = pathOf(kept.leaf.attrs).flatMap(([, how], level) => {
        const { node } = around[level]!;
        const isList = level + 1 < around.length && isItem(node.firstChild!, node);
        return !isList && (how === "new" || (how === "first" && Object.keys(node.attrs).length > 0)) ? this.#olds.get(around[level]) : [];
      });
      const line = gone.find(({ char, id, leaf }) => char === "\n" && id! >= 0 && leaf.around.some((wrapper) => starts.includes(wrapper)));
      if (line) pairs.push([line, kept]);
    }
    const [first, next] = [olds[0], news[0]!];
    if (first?.id === 0 && next.old !== first && pairs[0]?.[0] !== first) {
      // The first line outlasts its block, too. It stays empty, so the next block keeps its own start.
      if (next.old && next.old.id! > 0) news.unshift({ ...first, attrs: { ...first.attrs, [GONE]: true }, old: first });
      else pairs.unshift([first, next]);
    }
    return pairs.map(([line, block]) => {
      const shared = block.leaf.around.filter((wrapper, level) => level < line.leaf.around.length && this.#olds.get(wrapper) === line.leaf.around[level]).length;
      return [line, block, [...new Set([line, block].flatMap((token) => ownKeys(token, shared))), ...(block.old ? [] : [GONE])]];
    });
  }
}

/** The attributes that a block has or could get, with those of its wrappers from a level on. */
function ownKeys({ attrs, leaf }: Placed, shared: number): string[] {
  const [path, { schema }] = [pathOf(leaf.attrs), leaf.node.type];
  const keysOf = (type: Node["type"], prefix?: string) => {
    const specs = type.spec.attrs ?? {};
    const mayHaveDefaults = Object.values(specs).some((spec) => spec.default === null);
    return [...Object.keys(specs), ...(mayHaveDefaults ? [DEFAULTS] : [])].map((name) => keyOf(name, prefix));
  };
  return [
    "type",
    ...(shared ? [] : ["path", IDS]),
    ...Object.keys(attrs).filter((key) => key !== "path" && !key.includes("^")),
    ...typesOf(schema).flatMap((type) => (type.isTextblock ? keysOf(type) : [])),
    ...leaf.around.flatMap(({ node }, level) => (level < shared ? [] : keysOf(node.type, prefixOf(path, level)))),
  ];
}

/**
 * Keeps a line in the wrappers that the schema lacks: its own, or for a new line those of the one above. If one of the lines that are
 * `gone` before it has started such a wrapper, this line does so now.
 */
function keepUnknown(attrs: Record<string, Value>, leaf: Leaf, stored: Attrs, gone: readonly Placed[] | undefined): void {
  const path = pathOf(leaf.attrs);
  pathOf(stored).forEach(([name, how], level, all) => {
    if (leaf.node.type.schema.nodes[name] || (!gone && (level > path.length || path.slice(0, level).some((step) => step[1] !== "more")))) return;
    let step: Wrapper = [name, gone ? how : "more"];
    for (const { attrs: lost } of how === "more" ? (gone ?? []) : []) {
      const start = pathOf(lost)[level];
      if (start?.[0] !== name || start[1] === "more") continue;
      const [from, to] = [prefixOf(pathOf(lost), level), prefixOf(all, level)];
      for (const key in attrs) if (key.startsWith(to)) attrs[key] = null;
      for (const key in lost) if (key.startsWith(from)) attrs[to + key.slice(from.length)] = lost[key]!;
      step = start;
    }
    path.splice(level, 0, step);
    attrs.path = path;
  });
}
