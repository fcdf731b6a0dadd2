// Two plugins keep a position outside of ProseMirror's mapping, and rely on Yjs to move it when others edit. The binding's steps
// have exact maps, so these plugins are made to use them.
import type { EditorState, Transaction } from "prosemirror-state";

/** The meta by which plugins know the remote transactions of y-prosemirror. */
export const Y_SYNC = "y-sync$";

type Apply<T> = (tr: Transaction, value: T, before: EditorState, after: EditorState) => T;

/** The state of a plugin. ProseMirror binds its `apply` when it configures an editor, so a change of the plugin's spec comes too late. */
interface Field {
  readonly name: string;
  apply: Apply<unknown>;
}

const adapted = new WeakSet<Field>();

/** Makes TipTap's drag handle and BlockNote's suggestion menus follow the binding's transactions. Call it whenever the plugins change. */
export function adaptPlugins(state: EditorState): void {
  for (const field of (state as { config?: { fields?: Field[] } }).config?.fields ?? []) {
    if (adapted.has(field)) continue;
    adapted.add(field);
    if (field.name.startsWith("SuggestionMenuPlugin$"))
      field.apply = followingQuery(field.apply as Apply<Menu | undefined>) as Apply<unknown>;
    else if (isDragHandle(state, field)) field.apply = followingBlock(field.apply);
  }
}

/**
 * Recognises TipTap's drag handle by its `mousemove` listener and its state `{ locked }`, as applications choose its
 * key.
 */
function isDragHandle(state: EditorState, { name }: Field): boolean {
  const plugin = state.plugins.find((other) => Reflect.get(other, "key") === name);
  return (
    Boolean(plugin?.props.handleDOMEvents?.mousemove) && `${Object.keys(plugin!.getState(state) ?? {})}` === "locked"
  );
}

/**
 * Wraps the `apply` of the drag handle so that it follows its block through remote transactions. The handle maps its
 * position only through transactions without the meta of Yjs, so it gets a view of them without that. It is hidden if
 * its block is gone.
 */
function followingBlock<T>(apply: Apply<T>): Apply<T> {
  return (tr, value, before, after) => {
    if (!tr.getMeta(Y_SYNC)) return apply(tr, value, before, after);
    let isGone = false;
    const map = (pos: number) => {
      const moved = blockAfter(tr, pos);
      isGone = moved === undefined;
      return moved ?? pos;
    };
    const local: Transaction = Object.create(tr, {
      meta: { value: Object.create(null) },
      mapping: { value: Object.create(tr.mapping, { map: { value: map } }) },
    });
    const next = apply(local, value, before, after);
    return isGone ? apply(local.setMeta("hideDragHandle", true), next, before, after) : next;
  };
}

/**
 * Returns the position of a block after a transaction, or nothing if it was deleted. It maps the block's content first,
 * because a change of type replaces the block's start.
 */
function blockAfter({ before, doc, mapping }: Transaction, pos: number): number | undefined {
  const { depth, nodeAfter } = before.resolve(Math.min(pos, before.content.size));
  // Find the first position inside the block that has survived. The block is the node around that at the old depth, or
  // the innermost node there if the content now lies less deep.
  for (let offset = 0; offset < (nodeAfter?.content.size ?? 0); offset++) {
    const inner = mapping.mapResult(pos + 1 + offset, 1);
    const $inner = inner.deleted ? undefined : doc.resolve(inner.pos);
    if ($inner) return $inner.before(Math.min($inner.depth || 1, depth + 1));
  }
  // The block was empty, or all its content is gone.
  const start = mapping.mapResult(pos, 1);
  return start.deleted ? undefined : start.pos;
}

/** The state of an open suggestion menu in BlockNote. */
interface Menu {
  readonly triggerCharacter: string;
  /** Whether the trigger stands in the text. */
  readonly deleteTriggerCharacter: boolean;
  readonly queryStartPos: () => number;
}

const startingAt = (menu: Menu, pos: number): Menu => ({ ...menu, queryStartPos: () => pos });

/**
 * Wraps the `apply` of a suggestion menu, so that the start of its query (the text typed after a trigger such as `/`)
 * is mapped through a transaction first. BlockNote itself maps it only after the menu has decided whether to stay open.
 */
function followingQuery(apply: Apply<Menu | undefined>): Apply<Menu | undefined> {
  const isOpen = (menu: Menu | undefined): menu is Menu => typeof menu?.queryStartPos === "function";
  return (tr, menu, before, after) => {
    const next = apply(tr, isOpen(menu) && tr.docChanged ? mappedMenu(tr, menu) : menu, before, after);
    // Fix the position, so that each state keeps the start that it had.
    return isOpen(next) && next !== menu ? startingAt(next, next.queryStartPos()) : next;
  };
}

/**
 * Maps the start of a menu's query through a transaction. Returns nothing if others or an undo have removed the
 * trigger.
 */
function mappedMenu(tr: Transaction, menu: Menu): Menu | undefined {
  const [start, { length }] = [menu.queryStartPos(), menu.triggerCharacter];
  // For a local edit, map the position before the trigger and add the trigger's length. If the start itself were
  // mapped, it would follow a backspace, and BlockNote would not notice that the user has deleted past it.
  if (!tr.getMeta(Y_SYNC)) return startingAt(menu, tr.mapping.map(start - length, -1) + length);
  const { pos, deleted } = tr.mapping.mapResult(start, -1);
  return deleted && menu.deleteTriggerCharacter ? undefined : startingAt(menu, pos);
}
