import { Plugin, TextSelection } from "prosemirror-state";
import { Decoration, DecorationSet, type EditorView } from "prosemirror-view";
import { soon } from "../../base/host.js";
import type { Value } from "../../base/values.js";
import type { Presence } from "../../document/presence.js";
import type { RichTextField } from "../../fields/rich/field.js";
import { listen, type Target } from "../events.js";
import { checked, Selections, type User } from "../selections.js";
import { REMOTE } from "./binding.js";
import { bindingOf } from "./plugin.js";
import { flowIn, offsetAt, positionAt } from "./positions.js";
import { checkField } from "./session.js";

/**
 * A plugin that draws the cursors and selections of others, and shows them those of this editor. Use it beside `richCollab`.
 *
 * It sets the state of the presence to `{ ...user, selection }`. Several editors can share one presence.
 * @throws `BAD_VALUE` for a color that is none of CSS, or a property that is no {@link Value}.
 */
export function richCursors<U extends User>(field: RichTextField, presence: Presence<Value>, user: U): Plugin {
  checkField(field);
  const shown = checked(user);
  const plugin: Plugin<DecorationSet> = new Plugin({
    state: { init: () => DecorationSet.empty, apply: (tr, drawn) => tr.getMeta(plugin) ?? drawn.map(tr.mapping, tr.doc) },
    props: { decorations: (state) => plugin.getState(state) },
    view(view) {
      const selections = new Selections(field, presence, shown, (id) => field.inFlow(id));
      const draw = () => {
        const drawn = stops.length > 0 && decorationsOf(view, field, selections);
        const old = plugin.getState(view.state)?.find() ?? [];
        const print = (all: Decoration[]) => all.map(({ from, to, spec }) => `${from} ${to} ${spec.key}`).sort().join();
        if (drawn && print(drawn) !== print(old)) view.dispatch(view.state.tr.setMeta(plugin, DecorationSet.create(view.state.doc, drawn)).setMeta(REMOTE, true));
      };
      const show = () => view.hasFocus() && selections.show(() => selectionOf(view, field));
      // Not at once: an editor takes nothing while it updates itself.
      const stops = [presence.subscribe(() => soon(draw)), listen(view.dom as Target, "focus", show)];
      soon(draw);
      show();
      return {
        update(_, before) {
          if (view.state.doc !== before.doc) soon(draw);
          show();
        },
        destroy() {
          for (const stop of stops.splice(0)) stop();
          selections.close();
        },
      };
    },
  });
  return plugin;
}

/** While changes of others wait for a composition, positions in the text are not those in the editor. */
function present(view: EditorView, { core, cache }: RichTextField) {
  const binding = !core.closed && core.machine.usable ? bindingOf(view.state, view) : undefined;
  const root = binding && cache.now();
  return root && root === binding.session.base && !binding.session.isAstray ? { root, doc: binding.rendered } : undefined;
}

function selectionOf(view: EditorView, field: RichTextField) {
  const [now, { $anchor, $head }] = [present(view, field), view.state.selection];
  const ends = TextSelection.between($anchor, $head);
  const [anchor, head] = [ends.anchor, ends.head].map((pos) => now && offsetAt(now.root, now.doc, pos));
  return head && { flow: head.flow.id, anchor: (anchor?.flow === head.flow ? anchor : head).offset, head: head.offset };
}

function decorationsOf(view: EditorView, field: RichTextField, selections: Selections): Decoration[] | undefined {
  const now = view.composing ? undefined : present(view, field);
  if (!now) return undefined;
  return selections.others().flatMap(({ name, color, ...ends }) => {
    const flow = flowIn(now.root, ends.flow ?? "");
    const head = flow && positionAt(flow, now.doc, ends.head);
    if (!flow || head === undefined) return [];
    const [anchor, key] = [ends.anchor === ends.head ? head : (positionAt(flow, now.doc, ends.anchor) ?? head), `${color} ${name}`];
    const cursor = Decoration.widget(head, () => cursorOf(name, color), { key, side: 1, ignoreSelection: true });
    const look = { class: "crdt-selection", style: `background-color: color-mix(in srgb, ${color} 25%, transparent)` };
    return anchor === head ? cursor : [cursor, Decoration.inline(Math.min(anchor, head), Math.max(anchor, head), look, { key })];
  });
}

interface Element {
  className: string;
  ariaHidden: string;
  style: { cssText: string };
  append(...children: (Element | string)[]): void;
}

/** The package is compiled without the types of a browser. */
declare const document: { createElement(tag: string): Element };

function cursorOf(name: string, color: string): Element {
  const [cursor, label] = [document.createElement("span"), document.createElement("span")];
  Object.assign(cursor, { className: "crdt-cursor", ariaHidden: "true" });
  cursor.style.cssText = `position: relative; margin: 0 -1px; border-left: 2px solid ${color}; pointer-events: none`;
  label.style.cssText = `position: absolute; bottom: 100%; left: -2px; padding: 0 3px; background: ${color}; color: #fff; font: 10px/12px sans-serif; white-space: nowrap; user-select: none`;
  label.append(name);
  // A word joiner gives it a height, and lets no line break there.
  cursor.append("\u2060", label);
  return cursor;
}
