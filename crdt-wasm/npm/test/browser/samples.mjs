// The manual's later blocks for browsers, each with the code that its page leaves to the reader. `guides.test.mjs` runs them.
import { basename } from "node:path";

import { build } from "esbuild";

import { blockOf, blocks } from "../manual.mjs";

/** The blocks that other test files take from the manual. */
export const RUN_ELSEWHERE = {
  "browser/bundlers": /crdt\.wasm\?url/,
  "browser/drain": /^\/\/ sw\.js/,
  "browser/guides": /confirm\(`Lose/,
  "browser/recipes": /BlockNoteEditor\.create|@milkdown\/kit/,
  "browser/recovery": /\(copy\)/,
  "browser/textbook": /^\/\/ poll/,
  "browser/tutorials": /^(\/\/|<!--) (main\.js|server\.mjs|index\.html)/,
  frameworks: /^\/\/ (Svelte|Vue|Solid)/,
  "frameworks.forms": /^(\/\/|<!--) CardForm\.|function Note\(/,
};

const web = (name, words) => blockOf(`guides/web/${name}`, words);
const first = (name) => blocks.find(({ page }) => page === `guides/web/${name}`).code;

const PRELUDE = `
  async function waitFor(read) {
    for (const end = Date.now() + 20_000; !read(); await new Promise((resolve) => setTimeout(resolve, 10))) {
      if (Date.now() > end) throw new Error("timed out: " + read + " in " + document.body.innerHTML);
    }
    return read();
  }
  const find = (selector) => waitFor(() => document.querySelector(selector));
  const synced = (doc) => waitFor(() => doc.status.snapshot().server === "synced");
  // Stands in for the application's server.
  const requests = [];
  function serve(path) {
    const real = fetch;
    window.fetch = (url, options) => {
      if (!String(url).startsWith(path)) return real(url, options);
      requests.push(options?.method ?? "GET");
      return Promise.resolve(new Response("a token"));
    };
  }`;

const DOC = 'import { doc } from "./doc";';
const REACT = 'import { createRoot } from "react-dom/client";';
const LINK = 'import { connect } from "crdt-wasm"; import { webSocket } from "crdt-wasm/connect";';
const DOCUMENTS = `import "crdt-wasm";
  import { webSocket } from "crdt-wasm/connect";
  import { openDocuments } from "crdt-wasm/documents";
  import { memoryStore } from "crdt-wasm/store";
  const documents = await openDocuments({ store: memoryStore(), server: webSocket(url) });`;
/** A second client of `doc`, which has a presence. */
const COLLEAGUE = `${LINK} import * as crdt from "crdt-wasm";
  const other = crdt.createDoc({ schema: {}, documentId: doc.documentId });
  for (const one of [doc, other]) connect(one, webSocket(url));
  const colleague = crdt.openPresence(other);`;

const docWith = (fields) => ({
  "./doc": `import { createDoc, t } from "crdt-wasm";
    export const doc = createDoc({ schema: { ${fields} }, documentId: crypto.randomUUID() });`,
});
const RICH = docWith("body: t.richText()");
const BOARD = web("frameworks.md", "function Board");
const CARDS = docWith("cards: t.list(t.struct({ title: t.lwwRegister(), column: t.lwwRegister() }))");
const MODULES = {
  ...docWith("body: t.text()"),
  "./schema": 'import { t } from "crdt-wasm"; export const schema = { body: t.text() };',
  // A stand-in, as this package is not installed. It only adds a list of extensions to the view.
  codemirror: 'export { EditorView } from "@codemirror/view"; export const basicSetup = [];',
};

/** `before` and `after` stand around the block, and `after` sets `window.result`. `modules` has sources by the names that it imports. */
const sample = (block, { before = "", after, modules, result }) => ({
  block,
  code: [PRELUDE, before, block.code, after].join("\n"),
  modules: { ...MODULES, ...modules },
  result,
});

export const SAMPLES = [
  sample(web("documents.md", "plantSeed"), {
    before: `${DOCUMENTS} import { createSeed, plantSeed } from "crdt-wasm"; import { schema } from "./schema";
      const [page, template] = [await documents.open({ schema, documentId: "new" }), createSeed(schema, { body: "Welcome" })];`,
    after: "window.result = page.doc.snapshot();",
    result: { body: "Welcome" },
  }),
  sample(web("documents.md", "useDocument"), {
    before: `${DOCUMENTS} ${REACT}`,
    after: `createRoot(element).render(<Page documents={documents} documentId="shown" />);
      (await documents.open({ schema, documentId: "shown" })).doc.root.body.update("Hello");
      window.result = await waitFor(() => element.textContent !== "Loading" && element.textContent);`,
    result: "Hello",
  }),
  sample(web("documents.md", "attachments"), {
    modules: docWith("attachments: t.list(t.struct({ address: t.lwwRegister(), name: t.lwwRegister() }))"),
    before: `${DOC} serve("/files/"); const file = new File(["tea"], "list.txt");`,
    after: "window.result = [requests, doc.snapshot().attachments.map((item) => [item.name, item.address === address])];",
    result: [["PUT"], [["list.txt", true]]],
  }),
  sample(web("editors.md", "ref={bind}"), {
    before: REACT,
    after: `const root = createRoot(element);
      root.render(<Note />);
      const area = await find("div textarea");
      area.focus();
      document.execCommand("insertText", false, "tea");
      doc.root.body.insert(0, "hot ");
      await waitFor(() => area.value === "hot tea");
      root.unmount();
      doc.root.body.insert(0, "no ");
      window.result = [area.value, doc.root.body.snapshot()];`,
    result: ["hot tea", "no hot tea"],
  }),
  sample(web("editors.md", "new EditorView"), {
    after: 'view.dispatch({ changes: { from: 0, insert: "tea" } }); window.result = await waitFor(() => doc.root.body.snapshot());',
    result: "tea",
  }),
  sample(web("editors.md", "cursors("), {
    before: `${DOC} import { basicSetup, EditorView } from "codemirror";`,
    after: `${COLLEAGUE} new EditorView({ parent: element, extensions }).focus();
      window.result = await waitFor(() => JSON.stringify(colleague.snapshot().map(({ state }) => state)).includes("Ada"));`,
    result: true,
  }),
  sample(web("editors.md", "Extension.create"), {
    after: 'editor.commands.insertContent("tea"); window.result = await waitFor(() => doc.root.body.snapshot());',
    result: "tea",
  }),
  sample(BOARD, {
    modules: CARDS,
    before: REACT,
    after: `createRoot(element).render(<Board />);
      for (const title of ["a", "b", "c"]) addCard(title);
      for (const button of [1, 2, 3]) {
        const before = await waitFor(() => element.textContent);
        (await find("li:last-child button:nth-of-type(" + button + ")")).click();
        await waitFor(() => element.textContent !== before);
      }
      window.result = Array.from(element.querySelectorAll("li"), (item) => item.textContent.split("Done")[0]);`,
    result: ["c (done)", "a (to do)"],
  }),
  sample(web("frameworks.md", '"./Board"'), {
    modules: { ...CARDS, "./Board": BOARD.code },
    before: 'element.id = "root";',
    after: '(await find("button")).click(); window.result = (await find("li")).textContent.split("Done")[0];',
    result: "Buy tea (to do)",
  }),
  sample(web("presence.md", "usePresence"), {
    after: `${REACT} ${COLLEAGUE} colleague.set({ name: "Ben" });
      createRoot(element).render(<Online name="Ada" />);
      window.result = [(await find("li")).textContent, (await waitFor(() => colleague.snapshot()[0])).state.name];`,
    result: ["Ben", "Ada"],
  }),
  sample(web("rich-text.md", "const plugins"), {
    modules: RICH,
    before: `${DOC} import { openPresence } from "crdt-wasm";`,
    after: `import { schema } from "prosemirror-schema-basic";
      import { EditorState } from "prosemirror-state";
      import { EditorView } from "prosemirror-view";
      const view = new EditorView(element, { state: EditorState.create({ schema, plugins }) });
      view.dispatch(view.state.tr.insertText("tea"));
      window.result = await waitFor(() => JSON.stringify(doc).includes("tea"));`,
    result: true,
  }),
  sample(web("rich-text.md", "new Quill"), {
    modules: RICH,
    before: `${DOC} import Quill from "quill"; element.id = "editor";`,
    after: 'doc.root.body.insert(0, "tea"); window.result = await waitFor(() => element.textContent);',
    result: "tea",
  }),
  sample(web("stores.md", "/my-token"), {
    before: `${DOC} import { connect } from "crdt-wasm"; serve("/my-token");`,
    after: "connect(doc, server); await synced(doc); window.result = [requests, await token()];",
    result: [["GET", "GET"], "a token"],
  }),
  sample(web("values.md", "when the form opens"), {
    before: first("values.md"),
    after: "window.result = tea.snapshot();",
    result: { title: "Buy green tea", done: true, body: "" },
  }),
  sample(web("versions.md", "relayVersions"), {
    after: `${LINK} connect(doc, webSocket(url));
      const history = relayVersions(doc, { url });
      await doc.edit(() => doc.root.body.update("first")).acked("majority", { within: 20_000 });
      await history.save("Draft");
      await doc.edit(() => doc.root.body.update("second")).acked("majority", { within: 20_000 });
      await restoreOldest();
      window.result = [doc.root.body.snapshot(), (await history.list()).map(({ name }) => name)];`,
    result: ["first", ["Draft", "Before the restore"]],
  }),
  sample(blockOf("operation/deploy.md", "fetchToken"), {
    before: 'serve("/token");',
    after: "await synced(doc); window.result = [requests, doc.snapshot()];",
    result: [["GET"], { views: 1 }],
  }),
];

/** The programs by their URLs. They share the packages, so that the wasm starts once, but each has its own copy of its modules. */
export async function bundledSamples(relayUrl) {
  const setup = (on) => {
    on.onResolve({ filter: /^\d+$/ }, ({ path }) => ({ path, namespace: "sample" }));
    on.onResolve({ filter: /./, namespace: "sample" }, ({ path, importer }) => {
      const [nth] = importer.split(":");
      return path in SAMPLES[nth].modules ? { path: `${nth}:${path}`, namespace: "sample" } : undefined;
    });
    on.onLoad({ filter: /./, namespace: "sample" }, ({ path }) => {
      const [nth, name] = path.split(":");
      const source = name ? SAMPLES[nth].modules[name] : SAMPLES[nth].code;
      const contents = source.replaceAll(/wss:\/\/[^"]+|ws:\/\/127\.0\.0\.1:8787/g, relayUrl);
      return { contents, loader: "tsx", resolveDir: import.meta.dirname };
    });
  };
  const options = { bundle: true, splitting: true, minify: true, format: "esm", jsx: "automatic", write: false, logLevel: "error" };
  const plugins = [{ name: "samples", setup }];
  const { outputFiles } = await build({ entryPoints: Object.keys(SAMPLES), outdir: "/samples", plugins, ...options });
  return Object.fromEntries(outputFiles.map(({ path, text }) => [`/samples/${basename(path)}`, text]));
}
