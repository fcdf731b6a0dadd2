// All tests of the package, over what was built: `npm test`. With an argument only those in Node (`node`), or only those in a
// real browser (`browser`), which build the relay, too. `hosts` are those in other engines, which are large: only by that name.
// Any other word runs the files, for Node or a browser, whose names contain it.
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";

/** These files are slow, or test mostly JavaScript. They run only on the wasm for Node, as do all child processes of tests. */
const ONCE = /^(bundle|controls|cost|file|frameworks|leak|link|pack|prosemirror|react|textarea)\./;

const here = new URL(".", import.meta.url);
const run = (...args) => {
  const { status } = spawnSync(process.execPath, args, { cwd: new URL("..", here), stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
};
const which = process.argv[2];
const word = [undefined, "node", "browser", "hosts"].includes(which) ? "" : which;
const testsIn = (folder) => readdirSync(new URL(folder, here)).filter((name) => name.endsWith(".test.mjs") && name.includes(word));
const runTests = (folder, flags = [], tests = testsIn(folder)) => {
  if (tests.length === 0) return;
  // One after the other: several measure memory and time.
  run(...flags, "--expose-gc", "--test", "--test-concurrency=1", "--test-timeout=600000", ...tests.map((name) => `test/${folder}${name}`));
};
if (["", "browser/"].flatMap(testsIn).length === 0) {
  console.error(`no test file has "${word}" in its name`);
  process.exit(1);
}
if (which === "hosts") {
  const { status } = spawnSync("npm", ["ci", "--no-audit", "--no-fund"], { cwd: new URL("hosts/", here), stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
  runTests("hosts/");
  process.exit();
}
if (which !== "browser") {
  if (!word) for (const types of ["test/types", "test/types/dom"]) run("node_modules/typescript/bin/tsc", "-p", types);
  runTests("");
  // That was the wasm for Node. Now the one for pages: the build that starts first is the one that runs.
  runTests("", ["--import=./dist/index.js"], testsIn("").filter((name) => !ONCE.test(name)));
}
// Node 20 has a WebSocket only with this flag.
if (which !== "node") runTests("browser/", globalThis.WebSocket ? [] : ["--experimental-websocket"]);
