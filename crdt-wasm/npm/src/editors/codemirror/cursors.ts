import { type Extension, Prec, StateEffect } from "@codemirror/state";
import { Decoration, EditorView, type PluginValue, ViewPlugin, type ViewUpdate, WidgetType } from "@codemirror/view";

import type { TextField } from "../../fields/text.js";
import { soon } from "../../base/host.js";
import type { Presence } from "../../document/presence.js";
import { checked, Selections, type User } from "../selections.js";
import type { Value } from "../../base/values.js";

/**
 * An extension that draws the cursors and selections of others, and shows them those of this editor. Use it beside `collab`.
 *
 * ```ts
 * const extensions = [basicSetup, collab(body), cursors(body, openPresence(doc), { name: "Ada" })];
 * ```
 *
 * It sets the state of the presence to `{ ...user, selection }`. Several editors can share one presence.
 * @throws `BAD_VALUE` for a color that is none of CSS, or a property that is no {@link Value}.
 */
export function cursors<U extends User>(text: TextField, presence: Presence<Value>, user: U): Extension {
  const shown = checked(user);
  const plugin = ViewPlugin.define((view) => new Cursors(view, new Selections(text, presence, shown), presence), { decorations: ({ drawn }) => drawn });
  // The plugin of `collab` runs first: then the text has what was just typed.
  return [Prec.lowest(plugin), theme];
}

/** Older browsers lack `color-mix`. */
const pale = (color: string) => (/^#.{6}$/.test(color) ? `${color}40` : `color-mix(in srgb, ${color} 25%, transparent)`);

const redraw = StateEffect.define();

class Cursors implements PluginValue {
  drawn = Decoration.none;
  readonly #view: EditorView;
  readonly #selections: Selections;
  readonly #stop: () => void;

  constructor(view: EditorView, selections: Selections, presence: Presence<Value>) {
    [this.#view, this.#selections] = [view, selections];
    // Not at once: an editor takes nothing while it updates itself.
    const drawSoon = () => soon(() => view.dispatch({ effects: redraw.of(null) }));
    this.#stop = presence.subscribe(drawSoon);
    drawSoon();
  }

  update({ view, changes, docChanged, transactions }: ViewUpdate): void {
    // While changes of others wait for a composition, positions in the text are not those in the editor.
    if (view.composing && view.state.doc.length !== this.#selections.textLength) {
      this.drawn = this.drawn.map(changes);
      return;
    }
    if (view.hasFocus) this.#selections.show(() => view.state.selection.main);
    if (docChanged || transactions.some(({ effects }) => effects.some((effect) => effect.is(redraw)))) this.#draw();
  }

  destroy(): void {
    this.#stop();
    this.#selections.close();
  }

  #draw(): void {
    // The editor may be behind the text for a moment.
    const inside = (at: number) => Math.min(at, this.#view.state.doc.length);
    const ranges = this.#selections.others().flatMap(({ anchor, head, name, color }) => {
      const [from, to] = [inside(Math.min(anchor, head)), inside(Math.max(anchor, head))];
      const cursor = Decoration.widget({ widget: new Cursor(name, color), side: 1 }).range(inside(head));
      const mark = Decoration.mark({ class: "cm-remoteSelection", attributes: { style: `background-color: ${pale(color)}` } });
      return from < to ? [mark.range(from, to), cursor] : cursor;
    });
    this.drawn = Decoration.set(ranges, true);
  }
}

/** The package is compiled without the types of a browser. */
declare const document: {
  createElement(tag: string): { setAttribute(name: string, value: string): void; style: { setProperty(name: string, value: string): void } };
};

class Cursor extends WidgetType {
  constructor(
    readonly name: string,
    readonly color: string,
  ) {
    super();
  }

  override eq({ name, color }: Cursor): boolean {
    return name === this.name && color === this.color;
  }

  toDOM() {
    const element = document.createElement("span");
    element.setAttribute("class", "cm-remoteCursor");
    element.setAttribute("data-name", this.name);
    element.style.setProperty("--color", this.color);
    element.setAttribute("aria-hidden", "true");
    return element;
  }
}

const theme = EditorView.baseTheme({
  // Room for names above the first line.
  ".cm-content": { paddingTop: "14px" },
  ".cm-remoteCursor": { position: "relative", margin: "0 -1px", borderLeft: "2px solid var(--color)", pointerEvents: "none" },
  ".cm-remoteCursor::after": {
    content: "attr(data-name)",
    position: "absolute",
    bottom: "100%",
    left: "-2px",
    padding: "0 3px",
    background: "var(--color)",
    color: "#fff",
    font: "10px/12px sans-serif",
    whiteSpace: "nowrap",
  },
});
