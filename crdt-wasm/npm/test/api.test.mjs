// The API only grows: today's declarations against the released ones.
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { apiOf, breaks, reportOf } from "./releases/api.mjs";
import { linesOf, read } from "./releases/fixtures.mjs";

const today = apiOf(join(import.meta.dirname, ".."));

test("the declarations break no program of a release, except as listed", () => {
  assert.deepEqual(breaks(read("api.txt"), today), linesOf(read("differences.txt")).sort());
});

test("additions pass, and breaks are named", (context) => {
  const folder = mkdtempSync(join(tmpdir(), "crdt-api-"));
  context.after(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, "dist"));
  writeFileSync(join(folder, "package.json"), JSON.stringify({ engines: { node: "20" }, exports: { ".": { types: "dist/index.d.ts" } } }));
  const apiWith = (text) => {
    writeFileSync(join(folder, "dist/index.d.ts"), `${text} export {};`);
    return apiOf(folder);
  };
  const report = reportOf(apiWith(`
    interface Kept { id?: string }
    interface Store { open(): Promise<Kept> }
    interface Doc { code: "A" | "B"; size: number; close(): void }
    export function open(store: Store): Doc;`));
  assert.deepEqual(breaks(report, apiWith(`
    interface Kept { id?: string; sole?: boolean }
    interface Store { open(name?: string): Promise<Kept> }
    interface Doc { code: "A" | "B" | "C"; size: number; close(): void; undo(steps: number): void }
    export function open(renamed: Store, options?: { ms: number }): Doc;
    export const more: number;`)), []);
  assert.deepEqual(breaks(report, apiWith(`
    interface Kept { id: string; sole: boolean }
    interface Store { open(): Promise<Kept> }
    interface Doc { code: "A" | "C"; size: number | undefined }
    declare function open(store: Store, ms: number): Doc;
    export type { open };`)), [
    "Doc.close is gone",
    "Doc.close() is gone",
    'Doc.code|"B" is gone',
    "Doc.size is now number | undefined",
    "Kept.id is now string",
    "Kept.sole is new and required",
    "crdt-wasm exports open at run time is gone",
    "open(1) is new and required",
  ]);
});
