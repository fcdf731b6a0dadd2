// The native relay, built from the workspace, that can be killed and started again at the same address.
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { freePort } from "../ports.mjs";
import { until } from "../wait.mjs";

export { freePort };

/** Whether a thread of a process is not stopped. Only Linux tells. */
function runs(pid) {
  try {
    return readdirSync(`/proc/${pid}/task`).some((thread) => !/\) [TZ] /.test(readFileSync(`/proc/${pid}/task/${thread}/stat`, "utf8")));
  } catch {
    return false;
  }
}

const workspace = new URL("../../../../", import.meta.url).pathname;

function build() {
  const built = execFileSync("cargo", ["build", "--locked", "-q", "-p", "crdt-sync", "--features", "relay", "--bin", "crdt-relay", "--message-format=json-render-diagnostics"], { cwd: workspace, encoding: "utf8", maxBuffer: 1 << 28 });
  return built.trim().split("\n").map((line) => JSON.parse(line)).find(({ executable }) => executable)?.executable;
}

/** A relay with these lines in its configuration, open unless they say who may enter. It is built, unless `RELAY` or `CRDT_RELAY` names the program. */
export async function makeRelay(settings = "", program = process.env.RELAY ?? process.env.CRDT_RELAY ?? build()) {
  const folder = mkdtempSync(join(tmpdir(), "crdt-relay-"));
  const port = await freePort();
  const config = join(folder, "relay.toml");
  const configure = (lines) => {
    settings += lines;
    const others = /others|signed_tokens|\bhook\b|wildcards/.test(settings) ? "" : "others = true\n";
    writeFileSync(config, `address = "127.0.0.1:${port}"\ndata = "${join(folder, "data")}"\n${others}${settings}`);
  };
  configure("");
  let running;
  const relay = {
    url: `ws://127.0.0.1:${port}`,
    config,
    /** More environment variables, for the next start and for commands. */
    env: {},
    command: (...words) => spawnSync(program, words, { encoding: "utf8", env: { ...process.env, ...relay.env } }),
    program,
    pid: () => running.pid,
    signal: (name) => running.kill(name),
    id: () => execFileSync(program, ["--id", config], { encoding: "utf8" }).trim(),
    configure,
    /** It stands still, and its connections stay open. */
    pause() {
      running.kill("SIGSTOP");
      // The signal stops one thread first. On a busy machine, the others could still pass a message on.
      for (const end = Date.now() + 2_000; runs(running.pid) && Date.now() < end; );
    },
    resume: () => running.kill("SIGCONT"),
    /** Starts it, or another program on the same data. */
    async start(next = program, args = [config]) {
      program = next;
      running = spawn(program, args, { stdio: ["ignore", "pipe", "inherit"], env: { ...process.env, ...relay.env } });
      let out = "";
      running.stdout.on("data", (text) => (out += text));
      await until(() => out.includes("listening"), "the relay listens");
    },
    async kill(signal = "SIGKILL") {
      if (!running || running.exitCode !== null || running.signalCode !== null) return;
      const gone = new Promise((resolve) => running.on("close", resolve));
      running.kill(signal);
      await gone;
    },
    async stop() {
      await relay.kill();
      rmSync(folder, { recursive: true, force: true });
    },
  };
  return relay;
}

/** Builds and starts it, with these lines in its configuration. */
export async function startRelay(settings, program) {
  const relay = await makeRelay(settings, program);
  await relay.start();
  return relay;
}

/** Three relays that are the voters of all documents, and their ids. */
export async function startVoters(program, tables = "") {
  const relays = await Promise.all([0, 1, 2].map(() => makeRelay("", program)));
  const voters = relays.map((relay) => relay.id());
  const peers = relays.map(({ url }) => `[[peers]]\naddress = "${new URL(url).host}"\ntokens = ["a word that only relays know"]\n`);
  relays.forEach((relay, at) => relay.configure(`voters = ${JSON.stringify(voters)}\n${peers.toSpliced(at, 1).join("")}${tables}[log]\nlevel = "warn"\n`));
  await Promise.all(relays.map((relay) => relay.start()));
  return { relays, voters };
}
