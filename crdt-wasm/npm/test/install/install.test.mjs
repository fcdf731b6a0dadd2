// A new user, outside the checkout: once with the files in DIST, and once with a git URL of the last commit.
import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join, parse, resolve } from "node:path";
import { createInterface } from "node:readline";
import { after, test } from "node:test";
import { inflateSync } from "node:zlib";

import { makeRelay } from "../browser/relay.mjs";

const checkout = resolve(import.meta.dirname, "../../../..");
const url = `file://${checkout}`;
const { version } = JSON.parse(readFileSync(join(checkout, "package.json")));
const scratch = mkdtempSync(join(tmpdir(), "crdt-install-"));
after(() => rmSync(scratch, { recursive: true }));
const target = join(scratch, "target");
// Today's package managers.
execFileSync("npm", ["install", "--no-audit", "--no-fund", "--prefix", join(scratch, "tools"), "npm@latest", "pnpm@latest"]);
process.env.PATH = join(scratch, "tools/node_modules/.bin") + delimiter + process.env.PATH;
const withoutRust = { ...process.env, PATH: process.env.PATH.split(delimiter).filter((folder) => !existsSync(join(folder, "cargo"))).join(delimiter) };
const run = (cwd, [program, ...args], env) => execFileSync(program, args, { cwd, env, stdio: ["ignore", "pipe", "inherit"] });

/** The words of the line of a page that begins so, with what the reader has to fill in. */
function printed(page, start) {
  const lines = readFileSync(join(checkout, page), "utf8").split("\n").filter((line) => line.startsWith(`${start} `));
  assert.equal(lines.length, 1, `${page}: ${start}`);
  return lines[0].replace(/ +#.*/, "").split(" ").map((word) => word.replace("CLONE/target/dist", process.env.DIST).replaceAll("URL", url));
}

const IMPORT = ["node", "--input-type=module", "-e", 'import { createDoc, t } from "crdt-wasm"; createDoc({ schema: { a: t.text() } }).dispose()'];

/** A folder with both programs. The Rust one has these lines among its dependencies. */
function project(name, dependencies) {
  const folder = join(scratch, name);
  cpSync(join(import.meta.dirname, "client.rs"), join(folder, "src/main.rs"));
  cpSync(join(import.meta.dirname, "client.mjs"), join(folder, "client.mjs"));
  writeFileSync(join(folder, "package.json"), "{}");
  writeFileSync(join(folder, "Cargo.toml"), `[package]\nname = "client"\nedition = "2024"\n[dependencies]\ntokio = "1"\n${dependencies}`);
  return folder;
}

/** Both programs edit a document that has -6 likes in a data folder of the first release, and the relay is killed. */
async function editTogether(t, folder, program) {
  run(folder, ["cargo", "build", "--quiet", "--target-dir", target]);
  const relay = await makeRelay("", program);
  const [old, data] = [join(checkout, "crdt-sync/tests/releases/b7c24c6/relay"), join(dirname(relay.config), "data")];
  mkdirSync(data);
  for (const file of readdirSync(old)) writeFileSync(join(data, parse(file).name), inflateSync(readFileSync(join(old, file))));
  await relay.start();
  t.after(() => relay.stop());
  const clients = [[join(target, "debug/client")], ["node", "client.mjs"]].map(([command, ...args]) => {
    const child = spawn(command, [...args, new URL(relay.url).host], { cwd: folder, stdio: ["pipe", "pipe", "inherit"], timeout: 120_000 });
    t.after(() => child.kill());
    return { child, lines: createInterface(child.stdout)[Symbol.asyncIterator]() };
  });
  const said = () => Promise.all(clients.map(async ({ lines }) => (await lines.next()).value));
  assert.deepEqual(await said(), ["synced", "synced"]);
  await relay.kill();
  for (const { child } of clients) child.stdin.write("\n");
  await relay.start();
  const states = (await said()).map((line) => Buffer.from(JSON.parse(line)));
  await relay.kill();
  const stored = run(folder, [program, "documents", "export", "board", "-", "--hidden", "--config", relay.config]).subarray(2, -8);
  assert.deepEqual(states, [stored, stored]);
  assert.ok(stored.includes("Oslo"), "the other fields of the old folder are there, too");
}

test("from dist, where the npm package needs no Rust", async (t) => {
  const dist = (name) => join(process.env.DIST, name);
  const folder = project("dist", `crdt-sync = { path = "crdt-sync-${version}", features = ["websocket"] }\n[patch.crates-io]\ncrdt-core = { path = "crdt-core-${version}" }`);
  for (const name of ["core", "sync"]) run(folder, ["tar", "xzf", dist(`crdt-${name}-${version}.crate`)]);
  run(folder, printed("README.md", "npm install"), withoutRust);
  await editTogether(t, folder, dist("crdt-relay"));
});

test("without Rust, an installation from git says what is missing", () => {
  const { status, stderr } = spawnSync("npm", printed("docs/guides/installing.md", "npm install").slice(1), { cwd: project("bare", ""), env: withoutRust, encoding: "utf8" });
  assert.notEqual(status, 0);
  assert.match(stderr, /^(npm \S+ )+crdt-wasm needs Rust to install from git/m);
});

test("with pnpm, from dist and from a git URL", () => {
  // The next test builds the package from git. Here a stand-in for cargo copies it: what counts is that pnpm runs the script.
  const bin = join(scratch, "bin");
  mkdirSync(bin);
  writeFileSync(join(bin, "cargo"), `#!/bin/sh\ncp -R "${checkout}/crdt-wasm/npm/dist" .\n`, { mode: 0o755 });
  const fromDist = ["dist", ["pnpm", "add", printed("README.md", "npm install").at(-1)], withoutRust.PATH];
  const fromGit = ["git", printed("docs/guides/installing.md", "pnpm add"), bin + delimiter + withoutRust.PATH];
  for (const [source, command, PATH] of [fromDist, fromGit]) {
    const folder = project(`pnpm-${source}`, "");
    run(folder, command, { ...process.env, PATH });
    run(folder, IMPORT);
  }
});

test("from a git URL", async (t) => {
  const folder = project("git", "");
  run(folder, printed("docs/guides/installing.md", "npm install"));
  // The optimiser has had its turn in `dist`.
  const env = { ...process.env, CARGO_INSTALL_ROOT: folder, CARGO_PROFILE_RELEASE_OPT_LEVEL: "0", CARGO_PROFILE_RELEASE_DEBUG: "0" };
  run(folder, printed("README.md", "cargo add crdt-core"));
  for (const command of ["cargo add crdt-sync", "cargo install"]) {
    assert.deepEqual(printed("docs/guides/installing.md", command), printed("README.md", command));
    run(folder, printed("README.md", command), env);
  }
  run(folder, ["cargo", "add", "crdt-sync", "--features", "websocket"]);
  await editTogether(t, folder, join(folder, "bin/crdt-relay"));
});
