// Plugins of real editors that keep a position or an id, while others edit.
import { blockIdsOf, EDITORS, plan, play, PRODUCTS } from "./rich/trials.mjs";

import assert from "node:assert/strict";
import { test } from "node:test";

import { SuggestionMenu } from "@blocknote/core/extensions";
import { isChangeOrigin } from "@tiptap/extension-collaboration";
import { DragHandlePlugin, normalizeNestedOptions } from "@tiptap/extension-drag-handle";
import { nodeOf, richCollab, undo } from "crdt-wasm/prosemirror-rich";
import { Schema } from "prosemirror-model";

import { meet, sleep } from "./help.mjs";
import { eachSeed, holding, replica } from "./rich/editor.mjs";

Element.prototype.getBoundingClientRect = () => ({ top: 0, left: 0, right: 99, bottom: 99, width: 99, height: 99, toJSON: () => ({}) });
window.scrollBy = () => {};

/** Two editors of one text. */
async function pair(context, product, html) {
  const source = EDITORS[product]([]);
  source.load(html);
  const first = holding(3, source.view.state.doc);
  source.close();
  const docs = [replica(1, first), replica(2, first)];
  const [mine, theirs] = await Promise.all(docs.map((doc) => EDITORS[product]([richCollab(doc.root.body)])));
  context.after(() => [mine.close(), theirs.close()]);
  const sync = async () => [await sleep(0), meet(...docs), await sleep(0)];
  await sync();
  return { mine, theirs, docs, sync };
}

/** The position before a word. */
function find({ view }, word) {
  let found;
  view.state.doc.descendants(({ text }, pos) => void (text?.includes(word) && (found = pos + text.indexOf(word))));
  return found;
}

const edit = ({ view }, make) => view.dispatch(make(view.state.tr));
const takeBack = ({ view }) => undo(view.state, view.dispatch, view);

/** Puts a drag handle at a paragraph. @returns a function that gives the text of the block that the handle has named last. */
async function hover(person, word) {
  const { editor, view } = person;
  let named;
  const onNodeChange = ({ pos }) => (named = pos);
  editor.registerPlugin(DragHandlePlugin({ pluginKey: "own", editor, element: document.createElement("div"), onNodeChange, nestedOptions: normalizeNestedOptions(false) }).plugin);
  const element = view.nodeDOM(find(person, word) - 1);
  view.root.elementsFromPoint = () => [element];
  view.dom.dispatchEvent(new MouseEvent("mousemove", { clientX: 9, clientY: 9 }));
  await new Promise(requestAnimationFrame);
  const look = () => (named < 0 ? "withdrawn" : view.state.doc.nodeAt(named).textContent);
  assert.equal(look(), word);
  return look;
}

const removeBlock = (word) => (person) => edit(person, (tr) => tr.delete(find(person, word) - 1, find(person, word) + word.length + 1));
const at = (word, run) => (person) => run(person.editor.chain().setTextSelection(find(person, word)), find(person, word)).run();

test("TipTap's drag handle stays with its block, and is withdrawn when that is gone", async (context) => {
  const stories = [
    [at("one", (chain) => chain.insertContent("a longer ")), "six"],
    [at("one", (chain) => chain.insertContentAt(0, "<p>new</p>")), "six"],
    [at("six", (chain, pos) => chain.insertContentAt(pos - 1, "<p>new</p>")), "six"],
    [at("six", (chain) => chain.splitBlock()), "six"],
    [at("six", (chain, pos) => chain.setHeading({ level: 2 }).insertContentAt(pos - 1, "<p>new</p>")), "six"],
    [at("six", (chain) => chain.toggleBulletList()), "six"],
    [at("six", (chain) => chain.joinBackward()), "twosix"],
    [removeBlock("one"), "six"],
    [removeBlock("two"), "six"],
    [removeBlock("six"), "withdrawn"],
  ];
  for (const [change, wanted] of stories) {
    const { mine, theirs, sync } = await pair(context, "TipTap", "<p>one</p><p>two</p><p>six</p><p>ten</p>");
    const [look, marks] = [await hover(mine, "six"), []];
    mine.editor.on("update", ({ transaction }) => marks.push(isChangeOrigin(transaction)));
    change(theirs);
    await sync();
    assert.deepEqual([look(), marks], [wanted, [true]], `${theirs.view.state.doc}`);
  }
});

test("TipTap's drag handle follows an undo", async (context) => {
  const { mine } = await pair(context, "TipTap", "<p>one</p><p>two</p><p>six</p>");
  mine.editor.commands.insertContentAt(0, "<p>new</p>");
  const look = await hover(mine, "two");
  assert.ok(takeBack(mine));
  assert.equal(look(), "two");
});

/** Opens a menu of BlockNote behind "six", and types "he". */
async function withMenu(context, deleteTriggerCharacter) {
  const people = await pair(context, "BlockNote", "<p>one</p><p>two</p><p>six</p>");
  const { editor } = people.mine;
  const menu = editor.getExtension(SuggestionMenu);
  editor.setTextCursorPosition(editor.document[2], "end");
  menu.openSuggestionMenu("@", { deleteTriggerCharacter });
  editor.insertInlineContent("he");
  await people.sync();
  return { ...people, menu, look: () => (menu.shown() ? menu.store.state.query : "closed") };
}

test("BlockNote's suggestion menus keep their query, and remove just that from the text", async (context) => {
  const changes = [
    ({ editor }) => editor.insertBlocks([{ content: "a new paragraph" }], editor.document[0], "after"),
    ({ editor }) => editor.removeBlocks([editor.document[0]]),
    ({ editor }) => editor.updateBlock(editor.document[2], { type: "heading" }),
    (person) => edit(person, (tr) => tr.insertText("s", find(person, "one"))),
    (person) => edit(person, (tr) => tr.insertText("s", find(person, "six"))),
    (person) => edit(person, (tr) => tr.split(find(person, "six") + 1, 2)),
  ];
  for (const hasTrigger of [true, false]) {
    for (const change of changes) {
      const { mine, theirs, sync, menu, look } = await withMenu(context, hasTrigger);
      change(theirs);
      await sync();
      assert.equal(look(), "he", `${change}`);
      takeBack(theirs);
      await sync();
      mine.editor.insertInlineContent("a");
      assert.equal(look(), "hea", `undo of ${change}`);
      menu.clearQuery();
      assert.equal(mine.view.state.doc.textContent, "onetwosix", `${change}`);
    }
  }
});

test("BlockNote's suggestion menu takes no letter from before its trigger, and closes when that is deleted", async (context) => {
  for (const who of ["mine", "theirs"]) {
    const people = await withMenu(context, true);
    const { theirs, sync, look } = people;
    edit(theirs, (tr) => tr.insertText("!", find(theirs, "@")));
    await sync();
    assert.equal(look(), "he");
    edit(people[who], (tr) => tr.delete(find(theirs, "@"), find(theirs, "@") + 3));
    await sync();
    assert.equal(look(), "closed", who);
  }
});

test("BlockNote: of a block that two people have moved, each copy can be edited and deleted by its id", async (context) => {
  for (const copy of [0, 1]) {
    const { mine, theirs, docs, sync } = await pair(context, "BlockNote", "<p>one</p><p>two</p><p>six</p><p>ten</p>");
    for (const { editor } of [mine, theirs]) editor.setTextCursorPosition(editor.document[1]);
    mine.editor.moveBlocksUp();
    theirs.editor.moveBlocksDown();
    await sync();
    const stored = docs[0].encode();
    await sync();
    assert.deepEqual([mine.export(), docs[0].encode()], [theirs.export(), stored]);
    const [ids, words] = [mine.export().map(({ id }) => id), () => theirs.export().map(({ content }) => content[0].text).join(" ")];
    assert.equal(words(), "two one six two ten");
    mine.editor.updateBlock(ids[3], { content: "later" });
    mine.editor.removeBlocks([ids[3 * copy]]);
    await sync();
    assert.deepEqual([words(), blockIdsOf(theirs.view.state.doc)], [copy ? "two one six ten" : "one six later ten", ids.toSpliced(3 * copy, 1)]);
  }
});

for (const product of ["BlockNote", "TipTap with UniqueID"]) {
  test(`${product}: concurrent moves, splits and indents never show an id twice`, () =>
    eachSeed(12, async (seed) => {
      const { faults, log } = await play("crdt-wasm", await plan(product, seed, seed % 2 ? ["moveDown"] : ["moveDown", "split", "indent", "backspace"]));
      assert.deepEqual(faults.filter((kind) => kind !== "doubled" && kind !== "revived"), [], `${faults}\n${log}`);
    }));
}

test("only attributes that are declared unique get a suffix, and never one that is taken", async (context) => {
  const { body } = replica(1).root;
  const card = { content: [{ embed: { type: "card", id: "a" } }] };
  body.assign([...["a", "a", "a-2", "a", null, null].map((id) => ({ attrs: { id }, content: [{ text: "x" }] })), card, card]);
  const attrs = { id: { default: null } };
  const nodes = { doc: { content: "(p | card)+" }, p: { content: "text*", attrs, uniqueId: "id" }, card: { attrs }, text: {} };
  assert.deepEqual(blockIdsOf(nodeOf(body, new Schema({ nodes }))), ["a", "a-3", "a-2", "a-4", "a", "a"]);
  const editor = EDITORS["TipTap with UniqueID"]([richCollab(body)]);
  context.after(editor.close);
  await undefined;
  assert.deepEqual(blockIdsOf(editor.view.state.doc), ["a", "a-3", "a-2", "a-4"]);
});

test("a caption stays, whatever it begins with, and the data of a document with scripts goes", async (context) => {
  const { body } = replica(1).root;
  const { editor, close } = PRODUCTS.BlockNote([richCollab(body)]);
  context.after(close);
  const shown = async (props) => {
    editor.replaceBlocks(editor.document, [{ type: "image", props: { url: "/chart.png", ...props } }]);
    await sleep(0);
    return editor.document[0].props;
  };
  for (const caption of ["Data: Eurostat/OECD, 2024", "data: text/images, 2020", "Data: Model/Observations, v2", "Data: JSON/XML, raw", "Live script: act (1)"]) {
    assert.equal((await shown({ caption })).caption, caption);
  }
  for (const caption of ["JavaScript:", "JavaScript: async/await", "JavaScript: what's new", "JavaScript: Grundlagen (2024)", "Data: text/html, explained"]) {
    const inert = (await shown({ caption })).caption;
    assert.deepEqual([inert.replace("\u2060", ""), new URL(inert, "https://a.b").protocol], [caption, "https:"]);
    // A move stores the block anew, from what the editor shows.
    editor.replaceBlocks(editor.document, [editor.document[0]]);
    editor.updateBlock(editor.document[0], { props: { caption: `${inert} too` } });
    await sleep(0);
    assert.ok(JSON.stringify(body.snapshot()).includes(JSON.stringify(`${caption} too`)), caption);
  }
  for (const type of ["text/html", "\tTEXT/HTML;base64", "application/xhtml+xml", "text/xml", "text/javascript", "application/pdf"]) {
    assert.equal((await shown({ url: `data:${type},<a>` })).url, "", type);
  }
});
