// What a new workspace begins with. As a seed, it counts once however many browsers add it, and what users delete stays deleted.
import { createSeed, type Data, plantSeed, type Schema, type StoredDoc } from "crdt-wasm";
import { useField } from "crdt-wasm/react";
import { useEffect } from "react";

import type { pageSchema, workspaceSchema } from "./schema";

/** Plants the data once the server has answered, or is out of reach. Returns whether it still waits for that. */
export function useStarter<S extends Schema>(doc: StoredDoc<S>, schema: S, data: Data<S> | undefined): boolean {
  const isWaiting = useField(doc.status, ({ server, lastSyncedMs }) => lastSyncedMs === null && (server === "connecting" || server === "syncing"));
  useEffect(() => {
    if (data && !isWaiting) plantSeed(doc, createSeed(schema, data));
  }, [doc, schema, data, isWaiting]);
  return isWaiting;
}

export const STARTER_WORKSPACE: Data<typeof workspaceSchema> = {
  pages: {
    root: [
      { data: { key: "welcome", title: "Welcome" } },
      { data: { key: "roadmap", title: "Roadmap", isBoard: true } },
      { data: { key: "handbook", title: "Handbook" }, children: [{ data: { key: "meetings", title: "Meeting notes" } }] },
    ],
  },
};

const heading = (content: string) => ({ attrs: { type: "heading", level: 2 }, content });
const task = (content: string) => ({ attrs: { path: [["taskList", "first"], ["taskItem", "new"]] }, content });
const row = (cells: string[], attrs = {}) => ({ cells: cells.map((blocks) => ({ attrs, blocks })) });
const column = (title: string, cards: string[]) => ({ data: { title, isColumn: true }, children: cards.map((card) => ({ data: { title: card } })) });

const conflicts = [
  row(["You", "Somebody else", "Result"], { header: true }),
  row(["split a paragraph", "types in it", "both edits stay"]),
  row(["move a card", "renames it", "one card, renamed"]),
  row(["claim an address", "claims it, too", "only one gets it"]),
];

const welcome = [
  { content: "Everything here is saved on your device first, and merges with what your team does. Nobody has to wait for a connection." },
  heading("Try it"),
  task("Open this address in a private window, under another name"),
  task("Go offline in one window, type in both, and come back"),
  task("Select some words and comment on them"),
  task("Open the history to see who wrote what"),
  heading("Two edits at once"),
  { content: [{ embed: { type: "table" }, rows: conflicts }] },
  {},
];

const roadmap = [
  column("To do", ["Write the announcement", "Plan the launch party", "Translate the guide"]),
  column("Doing", ["Design the home page", "Test on phones"]),
  column("Done", ["Choose a name"]),
];

export const STARTER_PAGES = new Map<string, Data<typeof pageSchema>>([
  ["welcome", { body: welcome }],
  ["roadmap", { board: { root: roadmap } }],
  ["handbook", { body: "To move a page or a card, drag it, use its menu, or press Shift and an arrow key on it.\nWhat you delete goes to a bin, with all that others still write in it." }],
  ["meetings", { body: [heading("Agenda"), task("Agree on a launch date"), {}] }],
]);
