// Runs a server on this computer, and reads what it costs from /proc.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Server as Listener } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

import type { System } from "./clients.ts";
import { sleep, until } from "./wait.ts";

/** All clients come from one address here. */
const RELAY = `data = "data"
others = true
documents_max = 1_000_000
documents_open_max = 1_000_000
sockets_max = 1_000_000
document_sockets_max = 1_000_000
log.level = "error"
limits.address = { sockets_max = 1_000_000, documents_max = 1_000_000, new_documents_per_minute = 1_000_000 }
`;
const TICK_MS = 10;

/** Returns the port. */
export async function listen(listener: Listener): Promise<number> {
  await once(listener.listen(0, "127.0.0.1"), "listening");
  return (listener.address() as AddressInfo).port;
}

export class Server {
  readonly system: System;
  readonly relay: string;
  port = 0;
  readonly #folder = mkdtempSync(join(tmpdir(), "crdt-bench-"));
  readonly #data = join(this.#folder, "data");
  #child?: ChildProcess;

  constructor(system: System, relay: string) {
    this.system = system;
    this.relay = relay;
    mkdirSync(this.#data);
    process.on("exit", () => {
      this.#child?.kill("SIGKILL");
      rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
    });
  }

  async start(): Promise<this> {
    const [free, config] = [createServer(), join(this.#folder, "relay.toml")];
    this.port = await listen(free);
    await once(free.close(), "close");
    writeFileSync(config, `address = "127.0.0.1:${this.port}"\n${RELAY}`);
    const hocuspocus = [process.execPath, join(import.meta.dirname, "hocuspocus.ts"), String(this.port), join(this.#data, "db.sqlite")];
    const [program, ...words] = this.system === "relay" ? [this.relay, config] : hocuspocus;
    const child = (this.#child = spawn(program, words, { stdio: ["ignore", "ignore", "inherit"] }));
    await until(() => {
      if (child.exitCode !== null) throw new Error(`${this.system} has ended with ${child.exitCode}`);
      const socket = connect(this.port, "127.0.0.1");
      return once(socket, "connect").then(() => Boolean(socket.destroy()), () => false);
    }, `${this.system} listens`);
    return this;
  }

  /** Shuts it down in order, and returns the bytes that it leaves on the disk. */
  async stop(): Promise<number> {
    if (this.#child?.kill()) await once(this.#child, "exit");
    const files = readdirSync(this.#data, { recursive: true, encoding: "utf8" });
    return files.reduce((sum, name) => sum + 512 * statSync(join(this.#data, name)).blocks, 0);
  }

  usage() {
    const read = (file: string) => readFileSync(`/proc/${this.#child?.pid}/${file}`, "utf8");
    const field = (file: string, key: string) => Number(new RegExp(`^${key}:\\s+(\\d+)`, "m").exec(read(file))?.[1]);
    const [user, kernel] = read("stat").split(") ")[1].split(" ").slice(11).map(Number);
    return { cpuMs: TICK_MS * (user + kernel), written: field("io", "write_bytes"), memoryMiB: field("status", "VmRSS") / 1_024, threads: field("status", "Threads") };
  }

  /** Its usage, once it has written nothing for longer than Hocuspocus puts that off. */
  async settled() {
    await until(async () => {
      const { written } = this.usage();
      await sleep(2_500);
      return this.usage().written === written;
    }, `${this.system} stops writing`);
    return this.usage();
  }
}
