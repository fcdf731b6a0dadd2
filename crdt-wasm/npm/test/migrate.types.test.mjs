// What TypeScript says about a wrong migration. `types/types.ts` can only tell that it is refused.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

const SOURCE = `
import { createDoc, migrate, t } from "crdt-wasm";
const doc = createDoc({ schema: { title: t.text() } });
migrate(doc, { name: "a", from: { old: t.text() }, to: ({ old }) => ({ titel: old }) });
migrate(doc, { name: "b", from: { old: t.text() }, into: { label: t.text() }, to: ({ old }) => ({ lable: old }) });
`;

test("a wrong name in a migration is shown beside the right one", (context) => {
  // Inside of the package, so that it can import that by its name.
  const folder = mkdtempSync(join(import.meta.dirname, "migration-"));
  context.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "wrong.ts"), SOURCE);

  const compiler = join(import.meta.dirname, "../node_modules/typescript/bin/tsc");
  const flags = ["--ignoreConfig", "--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext"];
  const { stdout } = spawnSync(process.execPath, [compiler, ...flags, "wrong.ts"], { cwd: folder, encoding: "utf8" });
  assert.match(stdout, /titel.*title/);
  assert.match(stdout, /lable.*label/);
  assert.doesNotMatch(stdout, /'into' is missing/);
});
