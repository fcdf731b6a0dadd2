import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

test("a test in an endless loop is ended and named, and fails the run", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "crdt-watchdog-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "loop.test.mjs");
  writeFileSync(file, `import { test } from "node:test"; test("ends", () => {}); test("loops", () => { for (;;); });`);
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, TEST_TIMES: undefined, TEST_SECONDS_MAX: "2" };
  const { status, stdout } = spawnSync(process.execPath, [join(import.meta.dirname, "run.mjs"), file], { encoding: "utf8", env });
  assert.equal(status, 1);
  assert.match(stdout, /the test "loops" did not end within 2 s/);
  assert.match(stdout, /^FAILED: .*loop\.test\.mjs$/m);
});
