// A PostgreSQL server of the test's own, in a temporary folder. It ends with the test's process.
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";

import { freePort } from "../browser/relay.mjs";
import { sleep, until } from "../wait.mjs";

/** Debian keeps the programs off the path. */
const DEBIAN = "/usr/lib/postgresql";
const folders = [...(existsSync(DEBIAN) ? readdirSync(DEBIAN).map((version) => join(DEBIAN, version, "bin")) : []), ...process.env.PATH.split(delimiter), "/usr/sbin"];
const program = (name) => folders.map((folder) => join(folder, name)).find(existsSync) ?? name;
/** PostgreSQL refuses to run as root. */
const user = process.getuid() === 0 ? { uid: 65_534, gid: 65_534 } : {};
/** Runs its arguments until its input ends. SIGQUIT ends the server as a crash does. */
const KEEPER = '"$@" & read _; kill -QUIT $!; wait';

export async function startPostgres() {
  const [folder, port] = [mkdtempSync(join(tmpdir(), "crdt-postgres-")), await freePort()];
  if (user.uid) chownSync(folder, user.uid, user.gid);
  const run = (name, args, input) => execFileSync(program(name), args, { cwd: folder, encoding: "utf8", stdio: "pipe", maxBuffer: 1 << 28, input, ...user }).trim();
  run("initdb", "-D data -U postgres -A trust -E UTF8 --no-sync --no-locale".split(" "));
  const url = `postgresql://postgres@127.0.0.1:${port}`;
  const sql = (address, text) => run("psql", [address, "-XAtq", "-v", "ON_ERROR_STOP=1"], text);
  let [keeper, count] = [undefined, 0];
  const server = {
    folder,
    port,
    run,
    sql: (text) => sql(url, text),
    async start(...more) {
      // A relay must turn synchronous commits on by itself, or a crash loses some. Only a power failure would need fsync.
      const args = `-D data -h 127.0.0.1 -p ${port} --unix_socket_directories= --dynamic_shared_memory_type=mmap --synchronous_commit=off --fsync=off`.split(" ");
      keeper = spawn("sh", ["-c", KEEPER, "keeper", program("postgres"), ...args, ...more], { cwd: folder, stdio: ["pipe", "ignore", "ignore"], ...user });
      await until(() => spawnSync(program("pg_isready"), ["-d", url]).status === 0 || sleep(50), "PostgreSQL answers");
    },
    async crash() {
      keeper.stdin.end();
      if (keeper.exitCode === null) await once(keeper, "exit");
    },
    /** PgBouncer in transaction mode, with these lines in its configuration, until the test ends. Gives the way through it to a database. */
    async pool(context, { name }, lines) {
      const front = await freePort();
      const settings = `listen_addr = 127.0.0.1\nlisten_port = ${front}\nunix_socket_dir =\nauth_type = any\npool_mode = transaction\nserver_login_retry = 1`;
      writeFileSync(join(folder, `${front}.ini`), `[databases]\n* = host=127.0.0.1 port=${port} user=postgres\n[pgbouncer]\n${settings}\n${lines}\n`);
      const pooler = spawn("sh", ["-c", KEEPER.replace("QUIT", "KILL"), "keeper", program("pgbouncer"), `${front}.ini`], { cwd: folder, stdio: ["pipe", "ignore", "ignore"], ...user });
      context.after(() => pooler.stdin.end());
      const pooled = `postgresql://postgres@127.0.0.1:${front}/${name}`;
      await until(() => spawnSync(program("pg_isready"), ["-d", pooled]).status === 0 || sleep(50), "PgBouncer answers");
      return { url: pooled, sql: (text) => sql(pooled, text) };
    },
    /** A new, empty database. */
    create() {
      const name = `relay${count++}`;
      sql(url, `create database ${name}`);
      return { name, url: `${url}/${name}`, sql: (text) => sql(`${url}/${name}`, text), dump: () => run("pg_dump", [`${url}/${name}`]) };
    },
    async stop() {
      await server.crash();
      rmSync(folder, { recursive: true });
    },
  };
  await server.start();
  return server;
}

/** The lines of a relay's configuration. */
export const tableOf = (url, leaseSeconds = 10) => `[postgres]\nurl = "${url}"\nlease_seconds = ${leaseSeconds}\n`;
