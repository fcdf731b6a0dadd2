import { keepUnwrapped } from "../../base/foreign.js";
import { isBytes, type Reader, utf8 } from "../../base/bytes.js";
import type { Value } from "../../base/values.js";
import { seam } from "../../ffi/wasm.js";
import { Base } from "../base.js";
import { readLeaf, sizeAhead } from "../column.js";
import type { AssignOptions } from "../schema.js";
import type { Splice } from "../splice.js";
import { Spot } from "../spot.js";
import { checkedAttrs, checkedMarks, checkedText } from "./assign.js";
import { type Attrs, type Block, EMBED, expandsByDefault, type RichData } from "./blocks.js";
import { Cache } from "./cache.js";
import type { Dialect, Draft } from "./draft.js";
import { type Flow, flowId, splicesOfLines } from "./lines.js";
import { cachesOfSnapshots } from "./prefetched.js";
import { END, Stored } from "./stored.js";
import { Writing } from "./write.js";
import { RichAction, RichQuestion } from "../../ffi/tables.js";

/** The text of a cell has the methods of the main text. */
export type RichCell = Omit<RichTextField, "path" | "snapshot" | "toJSON" | "subscribe" | "assign" | "clear">;

/**
 * Formatted text that several people edit at the same time. It is one string, in which each `"\n"` starts a block and each
 * `"\ufffc"` is an embed, such as an image or a table. Blocks and embeds have attributes, and ranges have marks.
 *
 * Positions count UTF-16 code units. A wrong one throws `OUT_OF_RANGE`, and then the call has changed nothing.
 */
export class RichTextField extends Base<readonly Block[]> {
  /** Which text this object edits: the main one, or a cell. */
  #flow = "";
  #stored = new Stored(this as Base<unknown>);
  #cache: Cache | undefined;

  /** The length of the text. */
  get length(): number {
    return (this.#flow ? undefined : sizeAhead(this)) ?? this.#stored.ask(RichQuestion.Length, this.#flow).u32();
  }

  /** The text without its formats. */
  override toString(): string {
    return this.#flow ? this.readKey() : (readLeaf(this) ?? "");
  }

  /** @internal */
  readKey(): string {
    return this.#stored.ask(RichQuestion.Text, this.#flow).restText();
  }

  /** @internal */
  decode(from: Reader, length: number): string {
    return from.text(length);
  }

  /** Inserts text. It gets the marks that typing would get there, and then these; `null` removes one. */
  insert(at: number, text: string, marks?: Attrs): void {
    const checked = checkedMarks(this.#spot, marks);
    this.core.step(() => {
      this.splice(at, 0, text);
      for (const [key, value] of Object.entries(checked)) this.mark(at, at + text.length, key, value);
    });
  }

  /** Deletes `count` characters, with their embeds and tables. Deleting a `"\n"` joins two blocks. */
  delete(at: number, count: number): void {
    this.splice(at, count, "");
  }

  /** Replaces `count` characters by `text`. Each `"\n"` in the new text starts a block without attributes. */
  splice(at: number, count: number, text: string): void {
    this.#stored.edit(RichAction.Splice, this.#flow, position(this, at), position(this, count), utf8(checkedText(this.#spot, text)));
  }

  /**
   * Formats a range by setting the mark `key` to `value`. Marks that may overlap need a key each, such as `comment:7`.
   *
   * `expand` says whether the mark covers what is typed at its end. By default it does, unless its key is `link` or has a colon.
   */
  mark(from: number, to: number, key: string, value: Value = true, options: { expand?: boolean } = {}): void {
    checkedText(this.#spot, key);
    if (position(this, to) < position(this, from)) throw this.refusal("OUT_OF_RANGE", `the range from ${from} to ${to} ends before it starts`);
    const { expand = value === null || expandsByDefault(key) } = options;
    this.#set(expand ? RichAction.ExpandingMark : RichAction.Mark, from, to - from, checkedMarks(this.#spot, { [key]: value }));
  }

  /** Removes a mark from a range. */
  unmark(from: number, to: number, key: string): void {
    this.mark(from, to, key, null);
  }

  /** Sets attributes of the block in which a position lies; `null` removes one. The others stay. */
  setBlock(at: number, attrs: Attrs): void {
    this.#set(RichAction.Block, at, 0, attrs);
  }

  /** Inserts an embed of a type, such as `image`. */
  insertEmbed(at: number, type: string, attrs?: Attrs): void {
    const checked = checkedAttrs(this.#spot, { ...checkedAttrs(this.#spot, attrs, "table"), type: checkedText(this.#spot, type) });
    this.core.step(() => {
      this.splice(at, 0, EMBED);
      this.setEmbed(at, checked);
    });
  }

  /** Sets attributes of the embed at a position, as {@link setBlock} does. */
  setEmbed(at: number, attrs: Attrs): void {
    this.#set(RichAction.Embed, at, 0, attrs, "table");
  }

  /** Inserts an embed that is a table with empty cells. @throws `TOO_LARGE` above 256 columns or 65,536 cells. */
  insertTable(at: number, rows: number, columns: number): RichTable {
    if (position(this, rows) * position(this, columns) === 0) throw this.refusal("OUT_OF_RANGE", "a table needs at least one row and one column");
    return new RichTable(this, this.core.step(() => this.#stored.insertTable(this.#flow, position(this, at), rows, columns)));
  }

  /** The tables in this text, in order. */
  tables(): RichTable[] {
    const { cache } = this;
    const root = cache.now();
    const runs = (this.#flow ? cache.flow(this.#flow) : root).holders.flatMap((line) => line.runs);
    return runs.flatMap(({ table }) => (table ? new RichTable(this, table.id) : []));
  }

  /** A position that stays in its place while people edit, as in a plain text. */
  anchor(at: number, side: "before" | "after"): Uint8Array {
    if (side !== "before" && side !== "after") throw this.refusal("BAD_VALUE", 'a side is "before" or "after"');
    const from = this.#stored.ask(RichQuestion.Anchor, this.#flow, position(this, at), Number(side === "after"));
    return from.raw(from.left);
  }

  /** Returns the current position of an {@link anchor}. @throws `BAD_BYTES` if the bytes are not an anchor. */
  resolve(anchor: Uint8Array): number {
    if (!isBytes(anchor) || anchor.length > ANCHOR_BYTES_MAX) throw this.refusal("BAD_BYTES", "expected the Uint8Array that anchor returns");
    return this.#stored.ask(RichQuestion.Resolve, this.#flow, 0, 0, anchor).u32();
  }

  /**
   * Calls a function with the steps that turn the text of its last call into the present one. For formats, `subscribe` and compare
   * snapshots: a block that did not change is the same object.
   * @returns a function that removes the listener.
   */
  onSplice(listener: (splices: readonly Splice[]) => void): () => void {
    const read = () => {
      this.cache.now();
      return this.cache.flow(this.#flow).lines;
    };
    let lines = read();
    return this.#stored.field.subscribe(() => {
      const splices = splicesOfLines(lines, (lines = read()));
      if (splices.length > 0) listener(splices);
    });
  }

  /** Edits the text so that it holds these blocks. Words that stay keep their places. A `base` must be a snapshot itself, not a copy. */
  override assign(data: RichData, options: AssignOptions<readonly Block[]> = {}): void {
    super.assign(data as readonly Block[], options);
  }

  /** Removes all that this replica has seen. */
  clear(): void {
    this.edit(seam.clear);
  }

  /** @internal */
  get stored(): Stored {
    return this.#stored;
  }

  /** @internal */
  get cache(): Cache {
    const field = this.#stored.field.settled() as RichTextField;
    return (field.#cache ??= new Cache(field.#stored));
  }

  /** @internal An object for another flow of this field. */
  inFlow(id: string): RichCell {
    const cell = new RichTextField(this.core, this.up, this.name, this.key, this.type);
    [cell.#flow, cell.#stored] = [id, this.#stored];
    return cell;
  }

  /** @internal @returns what the writer of the draft sees then. */
  write(draft: Draft, dialect: Dialect, origin?: unknown): Flow {
    return this.core.step(() => {
      const { cache } = this;
      const isBehind = cache.now().lines !== (draft.root ?? draft.base).lines;
      const alone = new Writing(this.#stored, cache, dialect).flow(draft);
      return isBehind ? alone() : cache.now();
    }, origin);
  }

  /** @internal */
  override make(last: readonly Block[] | undefined): readonly Block[] {
    return this.cache.snapshot(last);
  }

  /** @internal */
  override assume(snapshot: readonly Block[]): void {
    super.assume(snapshot);
    this.#cache = cachesOfSnapshots.get(snapshot)?.moveTo(this.#stored);
  }

  get #spot(): Spot {
    return Spot.of(this.#stored.field);
  }

  #set(action: number, at: number, count: number, attrs: Attrs, reserved?: string): void {
    const [start, changes] = [position(this, at), Object.entries(checkedAttrs(this.#spot, attrs, reserved))];
    this.core.step(() => this.#stored.set(action, this.#flow, start, count, changes));
  }
}

/** A table in a rich text. Indexes count its rows and columns as they are at each call. To merge cells, use `assign` or an editor. */
export class RichTable {
  readonly #text: RichTextField;
  readonly #id: string;

  /** @internal */
  constructor(text: RichTextField, id: string) {
    [this.#text, this.#id] = [text, id];
  }

  /** How many rows it has: 0 once it is removed. */
  get rows(): number {
    return this.#tracks[0].length;
  }

  /** How many columns it has. */
  get columns(): number {
    return this.#tracks[1].length;
  }

  /** The text of a cell. The object stays with its cell when rows and columns come and go. */
  cell(row: number, column: number): RichCell {
    const ids = this.#tracks.map((tracks, axis) => tracks[position(this.#text, axis ? column : row)]);
    if (ids.includes(undefined)) throw this.#text.refusal("OUT_OF_RANGE", `the table has no cell in row ${row} and column ${column}`);
    return this.#text.inFlow(flowId(this.#id, ids[0], ids[1]));
  }

  /** Inserts empty rows before the one at an index. */
  insertRows(at: number, count = 1): void {
    this.#edit(RichAction.InsertRows, at, count);
  }

  /** Inserts empty columns before the one at an index. */
  insertColumns(at: number, count = 1): void {
    this.#edit(RichAction.InsertColumns, at, count);
  }

  /** Deletes rows. A row stays if somebody types in it at the same time, with that text alone. */
  deleteRows(at: number, count = 1): void {
    this.#edit(RichAction.RemoveRows, at, count);
  }

  /** Deletes columns. A column stays if somebody types in it at the same time, with that text alone. */
  deleteColumns(at: number, count = 1): void {
    this.#edit(RichAction.RemoveColumns, at, count);
  }

  get #tracks() {
    return this.#text.stored.grid(this.#id).tracks;
  }

  #edit(action: number, at: number, count: number): void {
    this.#text.stored.edit(action, this.#id, position(this.#text, at), position(this.#text, count));
  }
}

keepUnwrapped(RichTable.prototype, "RichTable");

const ANCHOR_BYTES_MAX = 1 << 17;

function position(field: RichTextField, at: number): number {
  if (Number.isInteger(at) && at >= 0 && at <= END) return at;
  throw field.refusal("OUT_OF_RANGE", `expected an integer of 0 or more as the position or count, not ${String(at)}`);
}
