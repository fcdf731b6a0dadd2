import type { Selection } from "./pieces.js";
import { CrdtError } from "../base/errors.js";
import type { TextField } from "../fields/text.js";
import { later } from "../base/host.js";
import type { Presence } from "../document/presence.js";
import { encodeValue, type Value } from "../base/values.js";

/** What others see beside a cursor. Further properties go into the state of the presence, too. */
export interface User {
  readonly name: string;
  /** A color of CSS, such as `#c33`, `teal` or `hsl(20 60% 40%)`, dark enough for white letters. Without it, a color follows from the replica id. */
  readonly color?: string | undefined;
}

type Shown = Readonly<Record<string, Value>>;

/** What a presence takes of a user. It throws here, because an editor would only log what its plugin throws. */
export function checked(user: User): Shown {
  if (user.color !== undefined && !isColor(user.color)) throw new CrdtError("BAD_VALUE", `"${user.color}" is not a color such as #c33, teal or rgb(0 90 90)`);
  const state = Object.fromEntries(Object.entries(user).filter(([, value]) => value !== undefined));
  encodeValue(state);
  return state;
}

/** A relay passes on only so much presence each second. */
const PAUSE_MS = 100;
const NAME_MAX = 40;
const COLORS = ["#a63d25", "#2c6e49", "#2f5d8c", "#8a5a00", "#6c4a8f", "#1f7a7a"];

/** Several editors may share a presence. It shows the selection of the one that was used last. */
const shown = new WeakMap<object, { readonly by: Selections; readonly state: string }>();

type Anchored = Pick<TextField, "anchor" | "resolve">;
type Text = Anchored & Pick<TextField, "path" | "length">;
/** In a rich text, it may lie in a cell. */
type Ends = Selection & { readonly flow?: string };

/** The selections in one text. They travel in a presence, as anchors. */
export class Selections {
  readonly #text: Text;
  readonly #inFlow: (id: string) => Anchored;
  readonly #presence: Presence<Value>;
  readonly #user: Shown;
  readonly #path: string;
  #cancel: (() => void) | undefined;

  constructor(text: Text, presence: Presence<Value>, user: Shown, inFlow: (id: string) => Anchored = () => text) {
    this.#inFlow = inFlow;
    [this.#text, this.#presence, this.#user, this.#path] = [text, presence, user, JSON.stringify(text.path)];
    try {
      if (!shown.has(presence)) this.#set({});
    } catch (error) {
      // An editor starts its plugins anew when one is removed, as TipTap's React does on its way out. The document may have ended by then.
      if (!CrdtError.is(error) || error.code !== "DISPOSED") throw error;
    }
  }

  get textLength(): number | undefined {
    return attempt(() => this.#text.length);
  }

  /** Shows others, in a moment, what is selected then. */
  show(selection: () => Ends | undefined): void {
    this.#cancel ??= later(() => {
      this.#cancel = undefined;
      const ends = selection();
      if (!ends) return;
      const { anchor, head, flow = "" } = ends;
      // What is typed at an end of a selection stays outside of it.
      const at = (end: number, other: number) => this.#inFlow(flow).anchor(end, end < other ? "after" : "before");
      const isShown = attempt(() => this.#set({ selection: { text: this.#path, ...(flow && { flow }), anchor: at(anchor, head), head: at(head, anchor) } }));
      // Anchors may be too long for a presence. No cursor is better than an old one.
      if (!isShown) attempt(() => this.#set({}));
    }, PAUSE_MS);
  }

  /** What others have selected. They may send anything: what is no selection is left out. */
  others(): (Ends & { name: string; color: string })[] {
    return this.#presence.snapshot().flatMap(({ replica, state }) => {
      const { name, color, selection } = Object(state);
      if (selection?.text !== this.#path) return [];
      const flow = typeof selection.flow === "string" ? selection.flow : "";
      const ends = attempt(() => ({ flow, anchor: this.#inFlow(flow).resolve(selection.anchor), head: this.#inFlow(flow).resolve(selection.head) }));
      if (!ends) return [];
      const byId = COLORS[(replica.charCodeAt(replica.length - 1) || 0) % COLORS.length] as string;
      return { ...ends, name: typeof name === "string" ? name.slice(0, NAME_MAX) : "", color: isColor(color) ? color : byId };
    });
  }

  close(): void {
    this.#cancel?.();
    if (shown.get(this.#presence)?.by !== this) return;
    attempt(() => this.#set({}));
    shown.delete(this.#presence);
  }

  #set(more: Shown): true {
    const next = { ...this.#user, ...more };
    const state = encodeValue(next).toHex();
    if (shown.get(this.#presence)?.state !== state) this.#presence.set(next);
    shown.set(this.#presence, { by: this, state });
    return true;
  }
}

/** A color goes into a style, so nothing else may pass for one. */
function isColor(color: unknown): color is string {
  if (typeof color !== "string" || !/^(#[\da-f]{3,8}|[a-z]+|(rgba?|hsla?|hwb|(ok)?(lab|lch)|color)\([\w .,%/+-]+\))$/i.test(color)) return false;
  return typeof CSS === "undefined" || CSS.supports("color", color);
}

declare const CSS: { supports(property: string, value: string): boolean } | undefined;

/** What a function returns, or nothing if the package refuses it. */
function attempt<R>(f: () => R): R | undefined {
  try {
    return f();
  } catch (error) {
    if (CrdtError.is(error)) return undefined;
    throw error;
  }
}
