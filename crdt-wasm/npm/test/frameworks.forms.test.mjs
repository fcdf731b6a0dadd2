// The manual's forms and its server rendering: the blocks as they stand there, compiled by their frameworks, in a page.
import "./rich/dom.mjs";

import assert from "node:assert/strict";
import { test } from "node:test";

import { build } from "esbuild";
import { act, createElement, StrictMode } from "react";
import { hydrateRoot } from "react-dom/client";
import { renderToString } from "react-dom/server";
import { compile } from "svelte/compiler";
import { compileScript, parse } from "vue/compiler-sfc";

import { createDoc, t } from "crdt-wasm";
import { openDocuments } from "crdt-wasm/documents";
import { useDocument } from "crdt-wasm/react";
import { memoryStore } from "crdt-wasm/store";
import { authorsOf, openVersions, signIn } from "crdt-wasm/versions";
import { meet, sleep, until } from "./help.mjs";
import { guide } from "./manual.mjs";

const blockWith = (words) => Array.from(guide("frameworks.md").matchAll(/```\w+\n([^]*?)```/g), ([, code]) => code).find((code) => code.includes(words)) ?? assert.fail(`no block with ${words}`);

/** Bundles a module. The packages that match `shared` are the copies of this test. */
async function load(contents, shared = /^crdt-wasm/) {
  const share = { name: "share", setup: (on) => on.onResolve({ filter: shared }, ({ path }) => ({ path: import.meta.resolve(path), external: true })) };
  const stdin = { contents, loader: "jsx", resolveDir: import.meta.dirname };
  const { outputFiles } = await build({ stdin, bundle: true, minify: true, format: "esm", jsx: "automatic", write: false, plugins: [share] });
  return import(`data:text/javascript;base64,${Buffer.from(outputFiles[0].contents).toString("base64")}`);
}

/** Sets the value as a browser does, which passes by what React has put on the element. */
function type(input, text) {
  Object.getOwnPropertyDescriptor(window.HTMLInputElement.prototype, "value").set.call(input, text);
  input.dispatchEvent(new window.Event("input", { bubbles: true }));
}

const FORMS = {
  React: () => `${blockWith("CardForm.jsx")}
    import { flushSync } from "react-dom";
    import { createRoot } from "react-dom/client";
    export const show = (target, card) => flushSync(() => createRoot(target).render(<CardForm card={card} />));`,
  Vue: () => `${compileScript(parse(blockWith("CardForm.vue")).descriptor, { id: "form", inlineTemplate: true, genDefaultAs: "CardForm" }).content}
    import { createApp, h } from "vue";
    export const show = (target, card) => createApp({ data: () => ({ card }), render() { return h(CardForm, { card: this.card }); } }).mount(target);`,
  Svelte() {
    const { js, warnings } = compile(blockWith("CardForm.svelte"), { name: "CardForm" });
    assert.deepEqual(warnings, []);
    return `${js.code}
      import { flushSync, mount } from "svelte";
      export const show = (target, card) => flushSync(() => mount(CardForm, { target, props: $.proxy({ card }) }));`;
  },
};

for (const [name, source] of Object.entries(FORMS)) {
  test(`${name}: a form saves what its user changed, once, and keeps what others did`, async () => {
    const open = () => createDoc({ schema: { cards: t.wholeList(t.struct({ title: t.lwwRegister(), done: t.ewFlag() })) }, documentId: "d" });
    const [ann, bob, target] = [open(), open(), document.body.appendChild(document.createElement("div"))];
    const card = ann.root.cards.push({ title: "Buy tea" });
    meet(ann, bob);
    (await load(source())).show(target, card);
    const [title, done, button] = target.querySelectorAll("input, button");
    const step = (f) => Promise.resolve(f()).then(() => sleep(0));
    assert.deepEqual([title.value, done.checked], ["Buy tea", false]);

    await step(() => type(title, "Buy green tea"));
    bob.root.cards.at(0).assign({ title: "Buy rice", done: true });
    meet(ann, bob);
    assert.equal(card.title.snapshot(), "Buy rice", "nothing is written before the save");
    await step(() => button.click());
    assert.deepEqual(card.snapshot(), { title: "Buy green tea", done: true });
    assert.deepEqual([title.value, done.checked], ["Buy green tea", true]);

    card.title.set("Buy green tea today");
    await step(() => done.click());
    await step(() => button.click());
    assert.deepEqual(card.snapshot(), { title: "Buy green tea today", done: false });
  });
}

const schema = (globalThis.noteSchema = { title: t.text() });
const { Note } = await load(blockWith("function Note").replace(/import \{ schema \}.*/, "const schema = noteSchema;"), /^(crdt-wasm|react)/);

function bytesOf(title) {
  const doc = createDoc({ schema, documentId: "note" });
  doc.root.title.update(title);
  return doc.encode();
}

const rendersUntil = (holds, what) => until(async () => (await act(() => sleep(1)), holds()), what);

/** Renders a note as a server does, and hydrates it. Each render gets new bytes. */
async function hydrated(context, initial, documents) {
  globalThis.IS_REACT_ACT_ENVIRONMENT = true;
  const note = (props) => createElement(StrictMode, null, createElement(Note, { documentId: "note", initial: initial.slice(), ...props }));
  const [target, problems] = [document.body.appendChild(document.createElement("div")), []];
  target.innerHTML = renderToString(note());
  const input = target.firstChild;
  let root;
  await act(async () => void (root = hydrateRoot(target, note({ documents }), { onRecoverableError: (error) => problems.push(error) })));
  assert.deepEqual(problems, []);
  context.after(async () => await act(async () => root.unmount()));
  const text = () => target.firstChild.value ?? target.textContent;
  return {
    input,
    text,
    render: (props) => act(async () => root.render(props && note(props))),
    shows: (wanted) => rendersUntil(() => text() === wanted, wanted),
  };
}

/** Documents that open a note only after `go()`. `titleOf` reads what their store has. */
async function slowDocuments(context) {
  const [store, opened] = [memoryStore(), []];
  const { promise: gate, resolve: go } = Promise.withResolvers();
  const documents = await openDocuments({ store, onOpen: (doc) => gate.then(() => opened.push(doc)) });
  context.after(async () => await act(() => (go(), documents.dispose())));
  async function titleOf() {
    const handle = await documents.open({ schema, documentId: "note" });
    const { title } = handle.doc.snapshot();
    await handle.close();
    return title;
  }
  return { documents, go, opened, titleOf };
}

test("useDocument shows a server's rendering without a gap, and stores what is typed before the store is open", async (context) => {
  const [initial, { documents, go, opened }] = [bytesOf("Plan"), await slowDocuments(context)];
  const page = await hydrated(context, initial);
  assert.deepEqual([page.input.getAttribute("value"), page.text()], ["Plan", "Plan"]);
  await act(async () => type(page.input, "Plan A"));
  await page.render({ documents });
  await act(async () => type(page.input, "My Plan A"));
  assert.equal(page.text(), "My Plan A");

  await act(async () => go());
  await rendersUntil(() => opened.at(-1)?.snapshot().title === "My Plan A", "the edits are stored");
  await act(async () => opened.at(-1).root.title.insert(9, "!"));
  await page.shows("My Plan A!");
  await page.render({ documents });
  assert.equal(page.text(), "My Plan A!", "new bytes do not open it again");
  assert.ok(page.input.isConnected, "the element of the server was never replaced");
  assert.deepEqual(documents.status.snapshot().unsent, ["note"]);
});

test("the caret of a note's input stays at its letter when a colleague types", async (context) => {
  const { documents, go, opened } = await slowDocuments(context);
  const page = await hydrated(context, bytesOf("tea"), documents);
  await act(async () => type(page.input, "tea 1kg"));
  await act(async () => go());
  await rendersUntil(() => opened.at(-1)?.snapshot().title === "tea 1kg", "the note is open");
  page.input.setSelectionRange("tea".length, "tea".length);
  await act(async () => opened.at(-1).root.title.insert(0, "Green "));
  await page.shows("Green tea 1kg");
  assert.equal(page.input.selectionStart, "Green tea".length);
});

test("useDocument stores early edits although the component is gone, and only for their user", async (context) => {
  const [first, second] = [await slowDocuments(context), await slowDocuments(context)];
  const page = await hydrated(context, bytesOf("Old plan"), first.documents);
  await act(async () => type(page.input, "plan"));
  await page.render({ documents: second.documents });
  assert.equal(page.text(), "Old plan");
  await page.render(null);
  for (const { go } of [first, second]) go();
  assert.deepEqual([await first.titleOf(), await second.titleOf()], ["plan", "Old plan"]);
});

test("edits from before the documents were there reach the next opening, but not the next user", async (context) => {
  for (const [isLoggedOut, expected] of [[false, "Plan A"], [true, ""]]) {
    const page = await hydrated(context, bytesOf("Plan"));
    await act(async () => type(page.input, "Plan A"));
    await page.render(null);
    if (isLoggedOut) await (await slowDocuments(context)).documents.logout();

    const { go, titleOf } = await slowDocuments(context);
    go();
    assert.equal(await titleOf(), expected);
  }
});

test("edits from before a failed opening reach the next one", async (context) => {
  let isBroken = true;
  const documents = await openDocuments({ store: memoryStore(), onOpen: () => assert.ok(!isBroken, "broken") });
  context.after(async () => await act(() => documents.dispose()));
  const page = await hydrated(context, bytesOf("Plan"));
  await act(async () => type(page.input, "Plan A"));
  await page.render({ documents });
  await rendersUntil(() => page.text().includes("broken"), "the error shows");

  isBroken = false;
  const { doc } = await documents.open({ schema, documentId: "note" });
  assert.equal(doc.snapshot().title, "Plan A");
});

const authorsIn = (doc) => authorsOf(doc.root.title).map(({ author }) => author);

/** Returns the replica in memory that `useDocument` gives before there are documents. */
function previewFor(options) {
  let preview;
  renderToString(createElement(() => void (preview = useDocument(undefined, options).doc)));
  return preview;
}

test("what is typed before the store is open counts for the user whom onOpen signs in", async (context) => {
  const opened = [];
  const onOpen = async (doc) => (await sleep(1), signIn(doc, "ada"), opened.push(doc));
  const documents = await openDocuments({ store: memoryStore(), onOpen });
  context.after(async () => await act(() => documents.dispose()));
  const page = await hydrated(context, bytesOf("Plan"));
  await act(async () => type(page.input, "Plan A"));
  await page.render({ documents });
  await rendersUntil(() => opened.at(-1)?.snapshot().title === "Plan A", "the edits are stored");

  assert.deepEqual(authorsIn(opened.at(-1)), [undefined, "ada"]);
  const versions = await openVersions(opened.at(-1), { store: memoryStore() });
  assert.deepEqual((await versions.save()).authors, ["ada"]);
});

test("early edits get their author wherever and whenever the user signs in", async () => {
  for (const signsIn of ["in the preview", "after the opening", "inside an edit"]) {
    const preview = previewFor({ schema, documentId: "note", initial: bytesOf("Plan") });
    preview.root.title.insert(4, " A");
    if (signsIn === "in the preview") signIn(preview, "ada");

    await using documents = await openDocuments({ store: memoryStore() });
    const { doc } = await documents.open({ schema, documentId: "note" });
    if (signsIn === "after the opening") signIn(doc, "ada");
    if (signsIn === "inside an edit") doc.edit(() => signIn(doc, "ada"));
    await sleep(0);
    signIn(doc, "bob");
    doc.root.title.insert(6, "!");
    assert.deepEqual(authorsIn(doc), [undefined, "ada", "bob"], signsIn);
  }
});

test("the report of an early edit is local, and names its author", async () => {
  const options = { schema: { cards: t.list(t.text()) }, documentId: "board" };
  const colleague = createDoc(options);
  colleague.root.cards.push("tea");
  previewFor({ ...options, initial: colleague.encode() }).root.cards.at(0).insert(0, "green ");
  colleague.root.cards.remove(0);

  const reports = [];
  function onOpen(doc) {
    signIn(doc, "ada");
    doc.merge(colleague.encode());
    doc.onConflict(({ written, author, local }) => reports.push({ written, author, local }));
  }
  await using documents = await openDocuments({ store: memoryStore(), onOpen });
  await documents.open(options);
  await until(() => reports.length > 0, "a report");
  assert.deepEqual(reports, [{ written: "green ", author: "ada", local: true }]);
});

test("useDocument follows another name at once, and tells of bytes that are refused", async (context) => {
  const { documents, go } = await slowDocuments(context);
  const page = await hydrated(context, bytesOf("Plan"), documents);
  await page.render({ documents, documentId: "other" });
  assert.equal(page.text(), "Loading");
  go();
  await page.shows("CrdtError: these bytes belong to another document: use the same documentId at both ends");
});
