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
const withoutRust = { ...process.env, PATH: process.env.PATH.split(delimiter).filter((folder) => !existsSync(join(folder, "cargo"))).join(delimiter) };
const run = (cwd, [program, ...args], env) => execFileSync(program, args, { cwd, env, stdio: ["ignore", "pipe", "inherit"] });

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
  const stored = run(folder, [program, "documents", "export", "board", "-", "--config", relay.config]);
  assert.deepEqual(states, [stored, stored]);
  assert.ok(stored.includes("Oslo"), "the other fields of the old folder are there, too");
}

test("from dist, where the npm package needs no Rust", async (t) => {
  const dist = (name) => join(process.env.DIST, name);
  const folder = project("dist", `crdt-sync = { path = "crdt-sync-${version}", features = ["websocket"] }\n[patch.crates-io]\ncrdt-core = { path = "crdt-core-${version}" }`);
  for (const name of ["core", "sync"]) run(folder, ["tar", "xzf", dist(`crdt-${name}-${version}.crate`)]);
  run(folder, ["npm", "install", "--no-audit", "ws", dist(`crdt-wasm-${version}.tgz`)], withoutRust);
  await editTogether(t, folder, dist("crdt-relay"));
});

test("without Rust, an installation from git says what is missing", () => {
  const { status, stderr } = spawnSync("npm", ["install", `git+${url}`], { cwd: project("bare", ""), env: withoutRust, encoding: "utf8" });
  assert.notEqual(status, 0);
  assert.match(stderr, /^(npm \S+ )+crdt-wasm needs Rust to install from git/m);
});

test("from a git URL", async (t) => {
  const folder = project("git", `crdt-sync = { git = "${url}", features = ["websocket"] }`);
  run(folder, ["npm", "install", "--no-audit", "ws", `git+${url}`]);
  run(folder, ["cargo", "install", "--git", url, "crdt-sync", "--features", "relay", "--locked", "--debug", "--quiet", "--root", ".", "--target-dir", target]);
  await editTogether(t, folder, join(folder, "bin/crdt-relay"));
});
