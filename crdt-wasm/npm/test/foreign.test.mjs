// Objects of the package in the state of a framework, and data from such a state or from another realm.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { sep } from "node:path";
import { test } from "node:test";
import { runInNewContext } from "node:vm";

import { proxy as svelteState } from "svelte/internal/client";
import { reactive, readonly, ref } from "vue";

import { CrdtError, createDeltaCodec, createDoc, openDoc, t } from "crdt-wasm";
import { broadcast, dataChannel, messagePort } from "crdt-wasm/connect";
import { openDocuments } from "crdt-wasm/documents";
import { memoryStore } from "crdt-wasm/store";
import { portPair } from "crdt-wasm/testing";
import { openVersions } from "crdt-wasm/versions";
import { isBroadcast } from "../dist/document/broadcast.js";
import { meet, schema as basic, until } from "./help.mjs";

const STATES = { "Vue's ref": (value) => ref(value).value, "Vue's reactive": (value) => reactive({ value }).value, "Vue's readonly": (value) => readonly({ value }).value, "Svelte's $state": (value) => svelteState({ value }).value };

const card = t.struct({ title: t.text(), done: t.ewFlag() });
const schema = { ...basic, text: t.text(), rich: t.richText(), cards: t.wholeList(card), notes: t.wholeMap(t.text()), tree: t.tree(card), json: t.wholeJson(), large: t.lwwMap({ large: true }), count: t.counter(), grown: t.growMap(t.counter()) };
const make = () => createDoc({ schema, documentId: "d" });

const dist = new URL("../dist/", import.meta.url);
const filesOf = (end) => readdirSync(dist, { recursive: true }).map((file) => file.replaceAll(sep, "/")).filter((file) => file.endsWith(end));
const read = (file) => readFileSync(new URL(file, dist), "utf8");

test("no framework wraps an object of a class, and each exported class is tried", async (context) => {
  const documents = await openDocuments({ store: memoryStore() });
  const doc = make();
  context.after(() => Promise.all([documents.dispose(), doc.dispose()]));
  const { doc: stored } = await documents.open({ schema, documentId: "d" });
  const { root } = doc;
  const table = root.rich.insertTable(0, 1, 1);
  const held = [
    documents, stored, doc, doc.status, root, ...Object.keys(schema).map((name) => root[name]), root.large.snapshot(),
    root.cards.push({}), root.tree.create("root", {}), table, table.cell(0, 0),
    doc.undo(), doc.session(), doc.policy([{ data: "*", read: ["eventual"] }]), doc.connect(portPair()[0]),
    await openVersions(doc, { store: memoryStore() }), createDeltaCodec(), new CrdtError("DISPOSED", ""),
  ];
  for (const [name, stateOf] of Object.entries(STATES)) {
    assert.deepEqual(held.filter((object) => stateOf(object) !== object).map((object) => object.constructor.name), [], name);
  }

  const classesOf = (object) => (object ? [object.constructor.name, ...classesOf(Object.getPrototypeOf(object))] : []);
  const tried = new Set(held.flatMap(classesOf));
  const classes = filesOf(".d.ts").flatMap((file) => Array.from(read(file).matchAll(/declare (?:abstract )?class (\w+)/g), ([, name]) => name));
  const exported = new Set(["all", "documents", "versions", "connect", "store", "testing"].flatMap((entry) => read(`${entry}.d.ts`).match(/^export .*/gm).join().match(/\w+/g)));
  assert.ok(classes.filter((name) => exported.has(name)).length > 20, "classes are found");
  assert.deepEqual(classes.filter((name) => exported.has(name) && !tried.has(name)), []);
});

for (const [name, stateOf] of Object.entries(STATES)) {
  test(`plain objects of the package work in ${name}`, async (context) => {
    const documents = await openDocuments(stateOf({ store: memoryStore() }));
    context.after(() => documents.dispose());
    const handle = stateOf(await documents.open(stateOf({ schema, documentId: "d" })));
    const other = make();
    context.after(() => other.dispose());
    const [left, right] = stateOf(portPair());
    handle.doc.connect(left);
    other.connect(right);
    await stateOf(handle.doc.edit(() => handle.doc.root.text.update("Plan"))).stored;
    const seen = stateOf(other.presence());
    stateOf(handle.doc.presence()).set(stateOf({ name: "Ada" }));
    await until(() => other.snapshot().text === "Plan" && seen.snapshot()[0]?.state.name === "Ada");
    await handle.close();
    assert.deepEqual([isBroadcast(stateOf(broadcast())), isBroadcast(left)], [true, false]);
  });
}

const DATA = `({
  title: { icon: Uint8Array.of(1, 2), sizes: [1, 2] }, tags: [Uint8Array.of(3)], names: new Map([["a", Uint8Array.of(4)]]),
  cards: [{ title: "Tea", done: true }], notes: new Map([["monday", "Call"]]), json: new Map([["theme", { dark: [true] }]]),
  tree: { root: [{ data: { title: "Plans" } }] }, rich: [{ content: [{ text: "Hi", marks: { bold: true } }] }],
})`;
const ownData = () => new Function(`return ${DATA}`)();
const SOURCES = { "another realm": () => runInNewContext(DATA), ...Object.fromEntries(Object.entries(STATES).map(([name, stateOf]) => [name, () => stateOf(ownData())])) };

for (const [name, dataOf] of Object.entries(SOURCES)) {
  test(`data from ${name} is written like plain data`, () => {
    const written = (data) => {
      const doc = make();
      doc.assign(data);
      doc.root.price.set(data.title);
      doc.root.seen.add(data.tags[0]);
      doc.root.cards.push(data.cards[0]);
      return { ...doc.snapshot(), tree: doc.snapshot().tree.root.map((node) => node.data), large: undefined };
    };
    const found = written(dataOf());
    assert.deepEqual(found, written(ownData()));
    assert.deepEqual([found.title.icon, found.json], [Uint8Array.of(1, 2), { theme: { dark: [true] } }]);
  });
}

for (const [name, stateOf] of Object.entries(STATES)) {
  test(`a form whose base lies in ${name} keeps what others did`, () => {
    const [ann, bob] = [make(), make()];
    ann.assign({ cards: [{ title: "Tea" }, { title: "Milk" }], rich: "Hello" });
    meet(ann, bob);
    const { base, cards } = stateOf({ base: ann.snapshot(), cards: ann.root.cards.snapshot() });
    bob.root.cards.insert(0, { title: "Rice" });
    bob.root.rich.insert("\nHello".length, "!");
    meet(ann, bob);
    const form = structuredClone({ cards: base.cards, rich: base.rich });
    form.cards[1].done = true;
    form.rich[0].content[0].text = "Oh Hello";
    ann.assign(stateOf(form), stateOf({ base }));
    ann.root.cards.assign(stateOf([...cards, { title: "Salt" }]), { base: cards });
    assert.deepEqual(ann.snapshot().cards.map(({ title, done }) => `${title} ${done}`), ["Rice false", "Tea false", "Milk true", "Salt false"]);
    assert.equal(ann.snapshot().rich[0].content[0].text, "Oh Hello!");
  });
}

test("what is no value is none in another realm either", () => {
  const { title, json } = make().root;
  for (const code of ["new Date(0)", "new Set()", "new Uint16Array(1)", "new ArrayBuffer(1)", "new (class Point {})()"]) {
    assert.throws(() => title.set(runInNewContext(code)), { code: "BAD_VALUE" }, code);
    assert.throws(() => json.setIn(["a"], runInNewContext(code)), { code: "BAD_VALUE" }, code);
  }
});

test("frames from another realm arrive", async (context) => {
  const foreign = runInNewContext("(bytes) => Uint8Array.from(bytes)");
  const PORTS = {
    messagePort: (end, send) => messagePort(Object.assign(end, { postMessage: (frame) => send(frame && foreign(frame)) })),
    dataChannel: (end, send) => dataChannel(Object.assign(end, { readyState: "open", ordered: true, maxRetransmits: null, maxPacketLifeTime: null, bufferedAmount: 0, close() {}, send: (frame) => send(foreign(frame).buffer) })),
  };
  for (const [name, portOf] of Object.entries(PORTS)) {
    const [docs, ends] = [[make(), make()], [new EventTarget(), new EventTarget()]];
    context.after(() => docs.forEach((doc) => doc.dispose()));
    docs[0].root.text.update(name);
    docs.forEach((doc, at) => doc.connect(portOf(ends[at], (data) => setImmediate(() => ends[1 - at].dispatchEvent(new MessageEvent("message", { data }))))));
    await until(() => docs[1].snapshot().text === name, name, 5_000);
  }
});

test("errors from another realm are errors", async () => {
  const store = { open: () => Promise.reject(runInNewContext('new Error("the disk is full")')) };
  await assert.rejects(openDoc({ schema, documentId: "d", store }), { message: "the store can't be opened: the disk is full" });
  assert.ok(CrdtError.is(runInNewContext('Object.assign(new Error(), { name: "CrdtError", code: "DISPOSED" })')));
});

test("the slim entry takes a module that another realm has compiled", () => {
  const program = `import { createDoc, initSync, t } from "crdt-wasm/slim"; import fs from "node:fs"; import vm from "node:vm";
    initSync(vm.runInNewContext("new WebAssembly.Module(bytes)", { bytes: fs.readFileSync("crdt.wasm") }));
    console.log(JSON.stringify(createDoc({ schema: { n: t.gCounter() } })));`;
  assert.equal(execFileSync(process.execPath, ["--input-type=module", "-e", program], { cwd: dist, encoding: "utf8" }).trim(), '{"n":0}');
});

test("only one file asks for a built-in class with instanceof", () => {
  const asks = (file) => /instanceof (\w*Array|ArrayBuffer|Date|Error|Function|Map|Object|Promise|RegExp|Set)\b/.test(read(file));
  // Editors see only values that a document has decoded.
  assert.deepEqual(filesOf(".js").filter((file) => !file.startsWith("editors/") && asks(file)), ["base/foreign.js"]);
});

test("openDoc says that it needs a store", async () => {
  await assert.rejects(openDoc({ schema: {}, documentId: "d" }), { code: "BAD_VALUE", message: /needs the option store/ });
});
