// Moves the attributes of blocks that change lines; see `first.rs` in crdt-core.
//
// A block's attributes are stored on its line. The first line of a text or of a wrapper cannot be removed, so when its
// block is deleted, or another is put before it, the line is handed over to another block. Each copy of an attribute
// says where it comes from, so that a concurrent change stays with its block.
import { utf8 } from "../../base/bytes.js";
import { get } from "../../fields/rich/blocks.js";
import type { Draft, Token } from "../../fields/rich/draft.js";
import { RichAction } from "../../ffi/tables.js";

/** A line that starts a flow or a wrapper stays, and holds another block. These attributes belong to the blocks, not to the line. */
export type Handover = readonly [line: Token, block: Token, keys: readonly string[]];

/** The attributes that belong to some blocks. */
type Keys = Map<Token, readonly string[]>;

/**
 * Returns the `handOver` of a draft whose new tokens are `news`. It writes the lines that are handed over before the
 * text is edited, and returns a function that writes the new lines afterwards.
 */
export const handOverOf =
  (flow: string, news: readonly Token[], handovers: readonly Handover[]): NonNullable<Draft["handOver"]> =>
  (stored, places) => {
    // Writes these attributes of a block to the line whose "\n" is at `at`.
    const rewrite = (action: number, at: number | undefined, { attrs }: Token, keys: readonly string[]) => {
      if (at !== undefined)
        stored.set(
          action,
          flow,
          at + 1,
          0,
          keys.map((key) => [key, get(attrs, key)]),
        );
    };

    // The blocks that leave their lines, and new ones that take them.
    const moved: Keys = new Map();
    const arrived: Keys = new Map();
    for (const [line, block, keys] of handovers) {
      // `leaving` had this line, and remains in the text. `source` is the old position of the block that takes the line.
      const leaving = news.find(({ old }) => old === line);
      const source = places.get(block.old?.id);
      if (leaving === block || !places.has(line.id)) continue;
      if (leaving && source === undefined && keys.length > 0) arrived.set(block, keys);
      if (leaving || block.old)
        rewrite(
          source === undefined && !arrived.has(block) ? RichAction.Renewed : RichAction.FromNext,
          places.get(line.id),
          block,
          keys,
        );
      if (keys.length > 0) rewrite(RichAction.Original, source, block, ["", ...keys]);
      if (leaving) moved.set(Object.assign(leaving, { old: undefined }), keys);
      block.old = line;
    }

    return (offsets) => {
      for (const [token, keys] of moved) rewrite(RichAction.FromFirst, offsets.get(token), token, keys);
      // Another new block may come first once both are merged. So each keeps its attributes on a "\n" of its own, which is removed at once.
      for (const [block, keys] of arrived) {
        const at = offsets.get(block)! + 1;
        stored.edit(RichAction.Splice, flow, at, 0, utf8("\n"));
        rewrite(RichAction.Original, at, block, ["", ...keys]);
        stored.edit(RichAction.Splice, flow, at, 1);
      }
    };
  };
