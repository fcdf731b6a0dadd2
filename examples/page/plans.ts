// A text that everybody types in, and chores that everybody puts in order.
import { bindTextarea } from "crdt-wasm/textarea";

import type { Act } from "./card.ts";
import { byId, el, keep, write } from "./dom.ts";
import type { Stall } from "./market.ts";
import { plans as texts } from "./texts.ts";

export function plans(stall: Stall, act: Act): () => void {
  const { note, chores } = stall.root.plans;
  const [area, input] = [byId<HTMLTextAreaElement>("plans-note"), byId<HTMLInputElement>("chore")];
  bindTextarea(note, area);
  // The binding makes the edit. This only adds the name of the tab.
  area.addEventListener("input", () => act(() => {}));

  byId("chore-form").addEventListener("submit", (event) => {
    event.preventDefault();
    const words = input.value.trim();
    if (words) act(() => chores.push(words));
    input.value = "";
  });

  const move = (id: string, by: number) => {
    const to = chores.ids().indexOf(id) + by;
    if (to >= 0 && to < chores.length) chores.move(id, to);
  };
  const wordsOf = (id: string) => chores.get(id).value ?? "";
  const row = (id: string) => {
    const button = (sign: string, label: (words: string) => string, edit: () => void) =>
      el("button", { type: "button", "aria-label": label(wordsOf(id)), on: { click: () => act(edit) } }, sign);
    return el(
      "li",
      { class: "row" },
      el("span", { class: "cart-title" }),
      button("↑", texts.up, () => move(id, -1)),
      button("↓", texts.down, () => move(id, 1)),
      button("×", texts.remove, () => chores.remove(id)),
    );
  };
  return () => {
    for (const item of keep(byId("chores"), chores.ids(), row)) write(item.firstChild as HTMLElement, wordsOf(item.dataset.key as string));
  };
}
