// `node record.mjs CHECKOUT RELEASE` lets the built package of a checkout write the fixtures of a release.
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { registerHooks } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";

import { startVoters } from "../browser/relay.mjs";
import { startBrowser, startSite } from "../browser/site.mjs";
import { until } from "../wait.mjs";
import { loadCheckout } from "./checkout.mjs";
import { PROGRAMS } from "./fixtures.mjs";
import { fillLibrary, readLibrary } from "./library.mjs";
import { openNew, openOld, runMigration } from "./migration.mjs";
import { filesOf, recordRelay } from "./relay.mjs";
import { dataOf, documentId, editAll, fill, schemaOf } from "./sample.mjs";

const [checkout, release] = process.argv.slice(2);
const target = join(import.meta.dirname, release);
if (existsSync(target)) {
  console.log(`${release} is recorded already, and its fixtures never change`);
  process.exit();
}
const crdt = await loadCheckout(checkout);

// The modules that load from here on get the package of the checkout, and the ProseMirror of its lock file.
const parentURL = pathToFileURL(join(crdt.folder, "package.json")).href;
registerHooks({ resolve: (name, context, next) => next(name, /^(crdt-wasm|prosemirror-)/.test(name) ? { ...context, parentURL } : context) });
const { writeDefaults } = await import("./defaults.mjs");
const { writeTextbook } = await import("./textbook.mjs");

const options = { schema: schemaOf(crdt.t), documentId };
const base64 = (bytes) => bytes.toBase64();

/** A document with a commit. */
async function committed() {
  const { relays, voters } = await startVoters(crdt.relay);
  const doc = crdt.createDoc({ ...options, voters });
  try {
    crdt.link(doc, relays[0]);
    await doc.commit(() => doc.root.red.set("ada", 1), { within: 30_000 });
    return doc.encode();
  } finally {
    doc.dispose();
    await Promise.all(relays.map((relay) => relay.stop()));
  }
}

/** All bytes that an application can keep, and the frames with which a link begins. */
async function recordBytes(initial) {
  const doc = crdt.createDoc({ ...options, initial });
  const [deltas, greeting] = [[], []];
  doc.onDelta((bytes) => deltas.push(base64(bytes)));
  editAll(doc, 0);
  const [half, version] = [doc.encode(), doc.version()];
  editAll(doc, 1);
  const session = doc.session();
  await session.read("eventual", { within: 30_000 }, doc.snapshot);
  crdt.connect(doc, { ordered: true, server: true, send: (frame) => greeting.push(base64(frame)), open: () => () => {} });
  await until(() => greeting.length > 0 && deltas.length >= 2);
  const bytes = { initial, half, version, since: doc.deltaSince(version), whole: doc.encode() };
  const anchor = { at: 3, bytes: base64(doc.root.text.anchor(3, "after")) };
  const recorded = { data: dataOf(doc), deltas: [...deltas], greeting: [...greeting], token: await session.token(), anchor };
  doc.dispose();
  return { ...recorded, ...Object.fromEntries(Object.entries(bytes).map(([name, value]) => [name, base64(value)])) };
}

/** Keystrokes and edits of every field, as `onDelta` gives them and as a codec packs them. */
async function recordPacked() {
  const [doc, codec, deltas] = [crdt.createDoc(options), crdt.createDeltaCodec(), []];
  doc.onDelta((bytes) => deltas.push(bytes));
  const keystrokes = Array.from("Grüße an die ganze 🌍", (letter) => () => doc.root.text.insert(doc.root.text.length, letter));
  for (const edit of [...keystrokes, () => editAll(doc, 0), () => editAll(doc, 1)]) {
    const before = deltas.length;
    edit();
    await until(() => deltas.length > before);
  }
  const recorded = { data: dataOf(doc), deltas: deltas.map(base64), packed: deltas.map((delta) => base64(codec.pack(delta))) };
  doc.dispose();
  return recorded;
}

/** A document before and after a migration, and after it has met the result of a replica whose old data differed. */
function recordMigration() {
  const old = openOld(crdt);
  const [first, second] = [{ title: "Plan", tasks: ["tea"] }, { title: "Plan for May", tasks: ["tea", "milk"] }].map((data) => {
    old.assign(data);
    const [before, doc] = [base64(old.encode()), openNew(crdt, old.encode())];
    runMigration(crdt, doc);
    return { before, doc };
  });
  const stage = ({ doc }) => ({ bytes: base64(doc.encode()), data: dataOf(doc) });
  const after = stage(first);
  first.doc.merge(second.doc.encode());
  runMigration(crdt, first.doc);
  first.doc.root.title.insert(first.doc.root.title.length, "!");
  const recorded = { before: first.before, after, settled: stage(first) };
  for (const doc of [old, first.doc, second.doc]) doc.dispose();
  return recorded;
}

async function recordRows(initial) {
  const store = crdt.memoryStore();
  const expected = await fill(crdt, store, initial);
  const kept = await store.open(documentId);
  return { ...expected, id: base64(kept.id), pieces: (await kept.load()).map(base64) };
}

async function inPage(f, argument) {
  const [site, browser] = [await startSite(undefined, PROGRAMS, join(crdt.folder, "dist")), await startBrowser()];
  try {
    return await (await browser.tab(site.url)).evaluate(f, argument);
  } finally {
    await browser.stop();
    site.stop();
  }
}

const recordDatabase = (initial) =>
  inPage(async (bytes) => {
    const [sample, { dump }] = [await import("/releases/sample.mjs"), await import("/releases/database.mjs")];
    const expected = await sample.fill(window.crdt, window.store.indexedDb(), Uint8Array.from(bytes));
    return { ...expected, database: await dump(`crdt:${sample.documentId}`) };
  }, [...initial]);

const recordLibraryInPage = () =>
  inPage(async () => {
    const [library, { dump }] = [await import("/releases/library.mjs"), await import("/releases/database.mjs")];
    const all = { ...window.crdt, ...(await import("/dist/documents.js")), ...(await import("/dist/versions.js")) };
    await library.fillLibrary(all, window.store.indexedDb());
    const stored = await Promise.all((await indexedDB.databases()).map(({ name }) => dump(name)));
    return { stored, expected: await library.readLibrary(all, window.store.indexedDb()) };
  });

async function recordLibraryInFiles() {
  const root = mkdtempSync(join(tmpdir(), "crdt-library-"));
  await fillLibrary(crdt, crdt.fileStore(root));
  const recorded = { stored: filesOf(root), expected: await readLibrary(crdt, crdt.fileStore(root)) };
  rmSync(root, { recursive: true });
  return recorded;
}

// Elsewhere first, so that a failure leaves no half of a release.
const folder = mkdtempSync(join(tmpdir(), "crdt-release-"));
const save = (name, value) => writeFileSync(join(folder, `${name}.json`), `${JSON.stringify(value)}\n`);
const bytes = await recordBytes(await committed());
const whole = Buffer.from(bytes.whole, "base64");
save("bytes", bytes);
save("packed", await recordPacked());
save("migration", recordMigration());
save("defaults", await writeDefaults());
save("textbook", writeTextbook());
save("rows", await recordRows(whole));
save("files", await fill(crdt, crdt.fileStore(join(folder, "files")), whole));
save("indexeddb", await recordDatabase(whole));
const pack = (name, value) => writeFileSync(join(folder, `${name}.json.gz`), gzipSync(JSON.stringify(value)));
pack("library", { files: await recordLibraryInFiles(), indexedDb: await recordLibraryInPage() });
pack("relay", await recordRelay(crdt));
cpSync(folder, target, { recursive: true });
rmSync(folder, { recursive: true });
