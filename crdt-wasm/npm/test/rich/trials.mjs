// Two or three people each give one random command in three neighbouring blocks of an article, and then merge. The tests and
// `cargo xtask bench rich` use it. Each word is one letter that occurs once, so words can be counted.
import { PRODUCTS } from "./products.mjs";

import UniqueID from "@tiptap/extension-unique-id";
import { nodeOf, richCollab, undo } from "crdt-wasm/prosemirror-rich";
import { Plugin, TextSelection } from "prosemirror-state";
import { cellAround, CellSelection, deleteColumn, deleteRow, mergeCells, nextCell } from "prosemirror-tables";

import { chance } from "../chance.mjs";
import { holding, replica } from "./editor.mjs";

export { PRODUCTS };

export const EDITORS = { ...PRODUCTS, "TipTap with UniqueID": (plugins) => PRODUCTS.TipTap(plugins, [UniqueID.configure({ types: "all" })]) };

const times = (length, make) => Array.from({ length }, (_, at) => make(at));
const wordsFrom = (next) => (count = 1) => times(count, () => String.fromCharCode(0xac00 + next++)).join(" ");
const wordsOf = (node) => node.textContent.match(/[\uac00-\ud7a3]/g) ?? [];
const pause = () => new Promise((resolve) => setTimeout(resolve));

function article(pick) {
  const [words, some] = [wordsFrom(1), (count, make) => times(count, make).join("")];
  const p = () => `<p>${[() => words(4), () => words(3), () => `${words()} <b>${words(2)}</b> ${words()}`, () => `${words(2)} <a href="/a">${words()}</a> ${words()}`][pick(4)]()}</p>`;
  const heading = () => `<h2>${words(2)}</h2>`;
  const list = (tag, depth = 0) => `<${tag}>${some(2 + pick(2), () => `<li>${p()}${depth < 1 && !pick(4) ? list(tag, 1) : ""}</li>`)}</${tag}>`;
  const task = (isDone) => `<li data-type="taskItem" data-item-type="task" data-checked="${isDone}"><input type="checkbox"${isDone ? " checked" : ""}>${p()}</li>`;
  const kinds = [p, p, p, p, heading, heading, () => list("ul"), () => list("ol"), () => `<blockquote>${p()}${p()}</blockquote>`, () => `<pre><code>${words(2)}\n${words(2)}</code></pre>`];
  kinds.push(() => `<ul data-type="taskList">${some(3, () => task(!pick(2)))}</ul>`, () => `<table>${some(3, (row) => `<tr>${some(3, () => `<t${row ? "d" : "h"}>${words(2)}`)}`)}</table>`);
  return some(6, () => kinds[pick(kinds.length)]()) + p();
}

const press = (key, shiftKey) => ({ view }) => view.someProp("handleKeyDown", (handle) => handle(view, new KeyboardEvent("keydown", { key, shiftKey })));
const step = (make) => ({ view }, ...rest) => view.dispatch(make(view.state.tr, ...rest));
const command = (run) => ({ view }) => run(view.state, view.dispatch);
const type = (before, after) => step((tr, words) => tr.insertText(before + words() + after));
const erase = step((tr) => tr.deleteSelection());

/** The range of the item or the outermost block at the caret. */
function itemAt({ selection: { $from } }) {
  let { depth } = $from;
  while (depth > 1 && !/^(listItem|taskItem|list_item|blockContainer)$/.test($from.node(depth).type.name)) depth--;
  return [$from.before(depth), $from.after(depth)];
}

/** The weight of each, its selection, and its action unless the editor has its own. */
const COMMANDS = {
  type: [10, "caret", type("", " ")],
  typeAtEnd: [6, "end", type(" ", "")],
  replace: [2, "range", type("", "")],
  deleteWords: [4, "range", erase],
  deleteAcross: [2, "across", erase],
  deleteBlock: [2, "caret", step((tr) => tr.deleteRange(...itemAt(tr)))],
  split: [3, "caret", press("Enter")],
  newLine: [5, "end", (...all) => [press("Enter"), type("", "")].forEach((action) => action(...all))],
  backspace: [3, "start", press("Backspace")],
  bold: [2, "range"],
  italic: [1, "across"],
  link: [1, "range"],
  heading: [2, "caret"],
  bullets: [2, "caret"],
  numbers: [1, "across"],
  tasks: [1, "caret"],
  quote: [1, "caret"],
  code: [1, "caret"],
  rule: [1, "end"],
  lineBreak: [1, "caret", press("Enter", true)],
  indent: [4, "caret", press("Tab")],
  outdent: [3, "caret", press("Tab", true)],
  tick: [6, "caret"],
  paste: [2, "caret", ({ view }, words) => view.pasteHTML(`<p>${words()}</p><ul><li>${words()}<li>${words()}</ul><p>${words()}</p>`)],
  moveDown: [1, "caret", step((tr, _, __, [from, to] = itemAt(tr)) => tr.delete(from, to).insert(from + tr.before.resolve(to).nodeAfter.nodeSize, tr.before.nodeAt(from)))],
  addRow: [4, "caret"],
  addColumn: [3, "caret"],
  deleteRow: [3, "caret", command(deleteRow)],
  deleteColumn: [2, "caret", command(deleteColumn)],
  mergeCells: [2, "cells", command(mergeCells)],
};
const DECK = Object.entries(COMMANDS).flatMap(([name, [weight]]) => Array(weight).fill(name));

function textblocksOf(doc) {
  const all = [];
  doc.descendants((node, pos) => void (node.isTextblock && all.push({ from: pos + 1, to: pos + node.nodeSize - 1 })));
  return all;
}

function perform(editor, { name, seed, near, firstWord }) {
  const [pick, { doc, tr }, [, where, action = editor[name]]] = [chance(seed), editor.view.state, COMMANDS[name]];
  const [blocks, inside] = [textblocksOf(doc), ({ from, to }) => from + 2 * pick(Math.ceil((to - from) / 2) || 1)];
  const at = Math.max(0, Math.min(blocks.length - 1, near - 1 + pick(3)));
  const [block, caret] = [blocks[at], inside(blocks[at])];
  const [from, to = from] = { start: [block.from], end: [block.to], range: [caret, Math.min(block.to, caret + 1 + 2 * pick(2))], across: [caret, inside(blocks[at + 1] ?? block)] }[where] ?? [caret];
  const $cell = cellAround(doc.resolve(from));
  if ($cell?.pos !== cellAround(doc.resolve(to))?.pos) return;
  editor.view.dispatch(tr.setSelection(where === "cells" ? new CellSelection($cell, nextCell($cell, pick(2) ? "horiz" : "vert", 1)) : TextSelection.create(doc, from, to)));
  action(editor, wordsFrom(firstWord));
}

const open = (product, ...plugins) => EDITORS[product]([...plugins, new Plugin({ props: { handleScrollToSelection: () => true } })]);

/** An article, and for each person a command of the deck that changes it in an editor without a binding. */
export async function plan(product, seed, deck = DECK) {
  const [pick, alone] = [chance(Math.imul(seed, 2_654_435_761)), await open(product)];
  alone.load(article(pick));
  const [{ view }, start] = [alone, alone.view.state];
  const anywhere = () => pick(textblocksOf(start.doc).length);
  let near = anywhere();
  const edits = times(pick(4) ? 2 : 3, (person) => {
    for (let attempt = 1; attempt <= 1_000; attempt++) {
      // A small deck may have no command that applies near this block.
      if (person === 0 && attempt % 100 === 0) near = anywhere();
      const edit = { name: deck[pick(deck.length)], seed: pick(2 ** 30), near, firstWord: 1_000 * (person + 1) };
      view.updateState(start);
      try {
        perform(alone, edit);
        view.state.doc.check();
        if (!view.state.doc.eq(start.doc)) return { ...edit, words: wordsOf(view.state.doc) };
      } catch {
        // The command does not apply there.
      }
    }
    throw new Error(`no command of the deck changes the article of seed ${seed}`);
  });
  await alone.close();
  return { product, base: start.doc, edits, ids: edits.map((_, person) => 1 + person + 4 * pick(50)) };
}

/** Editors know the transactions of Yjs by the key `y-sync$`, which only the first binding in a process gets. So each is loaded on demand. */
export const BINDINGS = {
  "crdt-wasm"(base, ids) {
    const source = holding(100, base);
    return ids.map((id) => {
      const doc = replica(id, source);
      const reopened = (schema) => nodeOf(replica(255, doc).root.body, schema);
      return { plugins: [richCollab(doc.root.body)], undo, encode: () => doc.encode(), merge: (bytes) => doc.merge(bytes), reopened };
    });
  },
  async "y-prosemirror"(base, ids) {
    const [Y, { prosemirrorToYXmlFragment, undo: yUndo, ySyncPlugin, yUndoPlugin }] = [await import("yjs"), await import("y-prosemirror")];
    const [source, ...docs] = [100, ...ids].map((clientID) => Object.assign(new Y.Doc(), { clientID }));
    prosemirrorToYXmlFragment(base, source.getXmlFragment("body"));
    return docs.map((doc) => {
      const merge = (bytes) => Y.applyUpdate(doc, bytes, "peer");
      merge(Y.encodeStateAsUpdate(source));
      return { plugins: [ySyncPlugin(doc.getXmlFragment("body")), yUndoPlugin()], undo: yUndo, encode: () => Y.encodeStateAsUpdate(doc), merge };
    });
  },
  async "@y/prosemirror"(base, ids, product) {
    const [Y, { configureYProsemirror, pmnodeToDelta, syncPlugin, undo: yUndo, yUndoPlugin }] = [await import("@y/y"), await import("@y/prosemirror")];
    const [source, ...docs] = [100, ...ids].map((clientID) => Object.assign(new Y.Doc(), { clientID }));
    // BlockNote has settings of its own for this binding, which keep the identity of nested blocks.
    const own = product === "BlockNote" ? await import("@blocknote/core/y") : undefined;
    source.get("body").applyDelta(pmnodeToDelta(base, { transformer: own?.blockNoteTransformer }));
    return docs.map((doc) => {
      const [ytype, merge] = [doc.get("body"), (bytes) => Y.applyUpdate(doc, bytes, "peer")];
      merge(Y.encodeStateAsUpdate(source));
      const sync = own ? own.YSyncExtension({ fragment: ytype })({}).prosemirrorPlugins : [syncPlugin()];
      const plugins = [...sync, yUndoPlugin(new Y.UndoManager(ytype, { trackedOrigins: new Set() }))];
      return { plugins, start: command(configureYProsemirror({ ytype })), undo: yUndo, encode: () => Y.encodeStateAsUpdate(doc), merge };
    });
  },
};

/** The ids that an editor has given to its blocks. */
export function blockIdsOf(doc) {
  const ids = [];
  doc.descendants(({ isBlock, attrs }) => void (isBlock && attrs.id && ids.push(attrs.id)));
  return ids;
}

/** @returns the kinds of faults, and a log. */
export async function play(binding, { product, base, edits, ids }) {
  const [faults, log, peers] = [new Set(), [edits.map(({ name }) => name).join(" ∥ "), base], await BINDINGS[binding](base, ids, product)];
  const note = (kind, isThere) => isThere && faults.add(kind);
  for (const peer of peers) Object.assign(peer, await open(product, ...peer.plugins)).start?.(peer);
  // Several rounds, as a binding may answer a merge with repairs.
  const settle = async () => {
    for (let round = 0; round < 3; round++) {
      for (const bytes of peers.map((peer) => peer.encode())) for (const peer of peers) peer.merge(bytes);
      await pause();
    }
    const { doc, schema } = peers[0].view.state;
    log.push(doc);
    note("unequal", peers.some(({ view }) => `${view.state.doc}` !== `${doc}`) || peers[0].reopened?.(schema).eq(doc) === false);
    note("sharedId", peers.map(({ view }) => blockIdsOf(view.state.doc)).some((shown) => new Set(shown).size < shown.length));
    doc.check();
    peers[0].export();
    return wordsOf(doc);
  };
  try {
    await pause();
    for (const [at, peer] of peers.entries()) {
      perform(peer, edits[at]);
      const made = peer.view.state.doc;
      log.push(made);
      await pause();
      // Milkdown can leave a header row without cells. A stored table is a rectangle, so that row gets empty ones.
      note("ownEditChanged", `${made}` !== `${peer.view.state.doc}` && !`${made}`.includes("table_header_row,"));
    }
    const [old, got] = [wordsOf(base), await settle()];
    const isDeleted = (word, by = edits) => old.includes(word) && by.some(({ words }) => !words.includes(word));
    for (const { words } of edits) {
      for (const [at, word] of words.entries()) {
        // To drop what was typed beside deleted words is a fair choice, so it is counted apart.
        const neighbours = [words.slice(0, at).reverse(), words.slice(at)].map((side) => side.find((other) => old.includes(other)));
        const isBesideDeleted = !old.includes(word) && neighbours.some((other) => isDeleted(other, edits.filter((edit) => edit.words !== words)));
        note(isBesideDeleted ? "lostBesideDeleted" : "lost", !got.includes(word) && !isDeleted(word));
      }
    }
    note("doubled", new Set(got).size < got.length);
    note("revived", got.some((word) => isDeleted(word)));
    for (let left = 5; left > 0; left--) peers[0].undo(peers[0].view.state, peers[0].view.dispatch);
    const undone = await settle();
    note("lostByUndo", got.some((word) => !undone.includes(word) && !isDeleted(word) && edits.slice(1).some(({ words }) => words.includes(word))));
  } catch (error) {
    faults.add("error");
    log.push(error.stack);
  }
  for (const peer of peers) await peer.close();
  return { faults: [...faults], log: log.join("\n") };
}
