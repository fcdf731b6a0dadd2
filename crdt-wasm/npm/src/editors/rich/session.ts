import { soon } from "../../base/host.js";
import type { Dialect, Draft } from "../../fields/rich/draft.js";
import type { RichTextField } from "../../fields/rich/field.js";
import type { Flow } from "../../fields/rich/lines.js";
import { UndoHistory } from "../../fields/undo.js";
import { CrdtError } from "../../base/errors.js";

/** Options of the bindings for rich text. */
export interface RichOptions {
  /** What the editor's undo and redo use, from `doc.undo()`. By default, the editor has a history of its own edits, which restores the selection. */
  readonly history?: UndoHistory | undefined;
}

/** @throws `SCHEMA` for anything but a rich text. */
export function checkField(field: RichTextField): void {
  if (field?.type?.kind !== "richText") throw new CrdtError("SCHEMA", "this binding needs a field of the type t.richText()");
}

/** The ends of a selection as anchors in one flow. */
export interface SavedSelection {
  readonly flow: string;
  readonly anchor: Uint8Array;
  readonly head: Uint8Array;
}

/** Reads and sets the selection of an editor for its undo steps. */
export interface SelectionAccess {
  save(): SavedSelection | undefined;
  restore(saved: SavedSelection): void;
}

/** The history of the editor that was closed last, with its origin. The next editor of that text goes on with it. */
const leftBehind = new WeakMap<RichTextField, readonly [UndoHistory, origin: object]>();

/** The selection of the open editor that writes with each origin. */
const selections = new WeakMap<object, SelectionAccess>();

/** Starts the history of the edits with an origin. */
function historyOf({ core }: RichTextField, origin: object): UndoHistory {
  return new UndoHistory(core, {
    origins: [origin],
    save: () => selections.get(origin)?.save(),
    restore: (saved) => saved && selections.get(origin)?.restore(saved as SavedSelection),
  });
}

/** Writes an edit of the present moment without a draft, if it can. @returns the next moment then. */
type DirectWrite = (field: RichTextField, origin: unknown) => Flow | undefined;

/** What all bindings do between a rich text and one editor. */
export class Session {
  readonly history: UndoHistory;
  /** The moment that the editor shows. It may lag behind for any time. */
  base: Flow;
  /** Whether the editor shows something else, such as what it was created with. Edits of that are not shared. */
  isAstray = false;
  readonly #field: RichTextField;
  readonly #origin: object;
  readonly #wake: () => void;
  readonly #stops: (() => void)[];
  #isBusy = false;
  #isWakeDue = false;

  /** `show` has to bring the editor to a moment, and set `base` once it is there. */
  constructor(field: RichTextField, { history }: RichOptions, show: (now: Flow) => void, selection?: SelectionAccess) {
    const { core } = field;
    this.#field = field;
    this.#wake = () => {
      if (!this.#isBusy && this.#stops.length > 0 && !core.closed && core.machine.usable) this.#whileBusy(() => show(field.cache.now()));
      else if (this.#isBusy) this.wakeSoon();
    };
    this.#stops = [field.subscribe(this.#wake)];
    this.base = field.cache.now();
    // The origin is enough. The path of a field in a list may change.
    const left = history ? undefined : leftBehind.get(field);
    if (left) leftBehind.delete(field);
    this.#origin = left?.[1] ?? {};
    this.history = history ?? left?.[0] ?? historyOf(field, this.#origin);
    if (history) return;
    if (selection) selections.set(this.#origin, selection);
    this.#stops.push(() => {
      selections.delete(this.#origin);
      leftBehind.get(field)?.[0].dispose();
      leftBehind.set(field, [this.history, this.#origin]);
    });
  }

  /** Writes an edit of the user. If the text refuses it, the editor takes it back, and the error is reported as an uncaught one. */
  share(draft: (now: Flow) => Draft | undefined, dialect: Dialect, isRecorded = true, direct?: DirectWrite): void {
    try {
      this.#whileBusy(() => {
        if (this.isAstray) return;
        const [now, origin] = [this.#field.cache.now(), isRecorded ? this.#origin : undefined];
        const written = now === this.base ? direct?.(this.#field, origin) : undefined;
        const made = written ? undefined : draft(now);
        this.base = made ? this.#field.write(made, dialect, origin) : (written ?? this.base);
      });
    } catch (error) {
      this.isAstray = true;
      soon(() => {
        throw error;
      });
    }
    this.wakeSoon();
  }

  wake(): void {
    this.#wake();
  }

  /** When the editor is done with what it does now. */
  wakeSoon(): void {
    if (this.#isWakeDue) return;
    this.#isWakeDue = true;
    soon(() => {
      this.#isWakeDue = false;
      this.#wake();
    });
  }

  close(): void {
    for (const stop of this.#stops.splice(0)) stop();
  }

  #whileBusy(f: () => void): void {
    const wasBusy = this.#isBusy;
    this.#isBusy = true;
    try {
      f();
    } finally {
      this.#isBusy = wasBusy;
    }
  }
}
