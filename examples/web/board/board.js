import { openDoc, t } from "crdt-wasm";
import { indexedDb } from "crdt-wasm/store";

export const COLUMNS = ["To do", "Doing", "Done"];

// All cards are in one list. With a list for each column, a move would remove the card and insert a copy: two moves, two copies.
export const board = await openDoc({
  schema: { cards: t.list(t.struct({ title: t.lwwRegister(), column: t.lwwRegister() })) },
  documentId: "a shared board",
  store: indexedDb(),
  tabs: false, // the page links its tabs itself, so that its switch can cut them off
});

export const { cards } = board.root;

export const cardsIn = (column) => [...cards].filter((card) => card.column.value === column);

export function addCard(column, title) {
  cards.push({ title, column });
}

/** Puts a card into a column: before the card with the id `next`, or at the end. */
export function moveCard(id, column, next) {
  // Somebody may have removed it while it was dragged.
  if (cards.indexOf(id) < 0) return;
  const others = cards.ids().filter((other) => other !== id);
  board.edit(() => {
    cards.get(id).assign({ column });
    cards.move(id, others.includes(next) ? others.indexOf(next) : others.length);
  });
}
