// Tests of the tests: with one line of the package broken, the named test has to fail.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

const here = new URL("..", import.meta.url).pathname;
const copy = mkdtempSync(join(tmpdir(), "crdt-controls-"));
after(() => rmSync(copy, { recursive: true }));
const link = (name, to) => symlinkSync(join(here, name), join(copy, to ?? name));
for (const name of ["dist", "test", "package.json"]) cpSync(join(here, name), join(copy, name), { recursive: true });
link("node_modules");

const FAULTS = [
  ["a frame leaves before it is stored", "store/keeper.js", "await this.stall.during(() => this.kept.append(rows))", "void this.kept.append(rows)", "store", "nothing is shown"],
  ["a failed store is taken for a good one", "store/keeper.js", "() => this.kept.append(rows)", "() => this.kept.append(rows).catch(() => {})", "store", "a store that fails"],
  ["a cut write is kept", "store/file.js", "held.takenOver || isCut", "held.takenOver", "store", "a write that was cut"],
  ["a snapshot is not made anew", "fields/base.js", "this.reading.fresh = false;", "void 0;", "doc", "snapshots are frozen"],
  ["a snapshot is always made anew", "fields/base.js", "read.fresh = true;", "", "doc", "snapshots are frozen"],
  ["nested edits are told one by one", "fields/core.js", "if (--this.#depth > 0)", "if (--this.#depth < 0)", "doc", "listeners hear"],
  ["a listener's error stops the others", "base/listeners.js", "throwLater(error);", "throw error;", "doc", "a listener that was"],
  ["texts are ordered as the language does it", "base/values.js", "return (isHalf(a) ? a + 0x1_0000 : a) - (isHalf(b) ? b + 0x1_0000 : b);", "return a - b;", "values", "the order of names"],
  ["half characters are let through", "base/values.js", "throw bad(\"text with half", "void (\"text with half", "values", "what would not come back"],
  ["Vue wraps the objects of the package", "base/foreign.js", "Object.defineProperty(prototype,", "void (prototype,", "foreign", "no framework wraps"],
  ["bytes of another realm are refused", "base/values.js", "isBytes(value)", "value instanceof Uint8Array", "foreign", "data from another realm"],
  ["dropped documents are kept", "ffi/doc.js", "dropped?.register(", "void (", "leak", "documents that were only dropped"],
  ["used handles are kept", "fields/base.js", "seam.pass(", "seam.field(", "leak", "keys that were touched"],
  ["the editor's short path ignores inherited marks", "editors/rich/direct.js", "isKept ? marks : only(run.marks, dialect.knows)", "marks", "prosemirror.direct", "the short path"],
  ["the editor's short path takes blocks with hidden text", "editors/rich/direct.js", "!isOneToOne || ", "", "prosemirror.direct", "the short path"],
  ["the editor's short path moves positions in marked text", "editors/rich/direct.js", "setMap(tr, changedRanges(old, line, from, to, start));", "", "prosemirror.direct", "the short path"],
  ["a map from a list's buffer forgets its entries", "fields/map.js", "this.#sorted.assume(keys, values, snapshot);", "this.#sorted.assume([], [], snapshot);", "buffer", "items that are read"],
  ["a port that is closed is forgotten to be told", "document/link.js", "if (frame === null)", "if (false)", "link", "two documents on a message channel"],
];

for (const [fault, file, from, to, where, name] of FAULTS) {
  test(`${fault}: "${name} …" fails`, () => {
    const path = join(copy, "dist", file);
    const good = readFileSync(path, "utf8");
    assert.ok(good.includes(from), `${file} has no line "${from}"`);
    writeFileSync(path, good.replaceAll(from, to));
    // A test that fails leaves its links open, and they would keep Node alive for a minute.
    const args = ["--expose-gc", "--test", "--test-reporter=tap", "--test-force-exit", "--test-timeout=300000", `--test-name-pattern=^${name}`, `test/${where}.test.mjs`];
    const { status, stdout } = spawnSync(process.execPath, args, { cwd: copy, encoding: "utf8", env: { ...process.env, NODE_TEST_CONTEXT: undefined } });
    writeFileSync(path, good);
    assert.notEqual(status, 0, "nobody noticed");
    assert.match(stdout, new RegExp(`not ok \\d+ - ${name}`), stdout.slice(-2000));
  });
}
