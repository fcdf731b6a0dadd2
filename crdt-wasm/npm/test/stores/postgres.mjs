// A PostgreSQL server of the test's own, in a temporary folder. It ends with the test's process.
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";

import { freePort } from "../browser/relay.mjs";
import { sleep, until } from "../wait.mjs";
import { startGateway } from "./gateway.mjs";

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
  /** What ends with the server. */
  const ends = [];
  /** The addresses that lead through a pooler. After a crash, it refuses clients for a moment longer than the server. */
  const poolers = new Set();
  const isServed = (address) => spawnSync(program("psql"), [address, "-Xc", "select"]).status === 0;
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
      for (const address of poolers) await until(() => isServed(address()) || sleep(100), "PgBouncer serves again");
    },
    async crash() {
      keeper.stdin.end();
      if (keeper.exitCode === null) await once(keeper, "exit");
    },
    /** PgBouncer in transaction mode, with these lines in its configuration, until the test ends. Gives the way through it to a database. */
    async pool(context, database, lines, role = "postgres") {
      const front = await freePort();
      const settings = `listen_addr = 127.0.0.1\nlisten_port = ${front}\nunix_socket_dir =\nauth_type = any\npool_mode = transaction\nserver_login_retry = 1`;
      writeFileSync(join(folder, `${front}.ini`), `[databases]\n* = host=127.0.0.1 port=${port} user=${role}\n[pgbouncer]\n${settings}\n${lines}\n`);
      const pooler = spawn("sh", ["-c", KEEPER.replace("QUIT", "KILL"), "keeper", program("pgbouncer"), `${front}.ini`], { cwd: folder, stdio: ["pipe", "ignore", "ignore"], ...user });
      const address = () => `postgresql://${role}@127.0.0.1:${front}/${database.name}`;
      const pooled = address();
      poolers.add(address);
      context.after(() => (poolers.delete(address), pooler.stdin.end()));
      await until(() => spawnSync(program("pg_isready"), ["-d", pooled]).status === 0 || sleep(50), "PgBouncer answers");
      return { port: front, url: pooled, sql: (text) => sql(pooled, text) };
    },
    /** A new, empty database. */
    create() {
      const name = `relay${count++}`;
      sql(url, `create database ${name}`);
      return { name, url: `${url}/${name}`, sql: (text) => sql(`${url}/${name}`, text), dump: () => run("pg_dump", [`${url}/${name}`]) };
    },
    /** Offers TLS from now on, with these more settings. */
    async offerTls(settings = "") {
      const make = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -keyout data/server.key -out data/server.crt";
      if (!existsSync(join(folder, "data/server.key"))) run("openssl", make.split(" "));
      server.sql(`alter system reset all; alter system set ssl = on; ${settings}; select pg_reload_conf()`);
      await until(() => server.sql("show ssl") === "on" || sleep(50), "PostgreSQL offers TLS");
    },
    /**
     * The same server as a hosting service offers it: with TLS only, for a plain role with few connections, behind a gateway that
     * drops idle ones and a pooler in transaction mode. Each database publishes all its tables.
     */
    async hosted() {
      writeFileSync(join(folder, "data/pg_hba.conf"), "host all postgres all trust\nhostssl all app all trust\n");
      server.sql("create user app");
      await server.offerTls();
      const tls = "server_tls_sslmode = require\nclient_tls_sslmode = require\nclient_tls_key_file = data/server.key\nclient_tls_cert_file = data/server.crt";
      const newest = { name: "postgres" };
      const pooler = await server.pool({ after: (end) => ends.push(end) }, newest, `${tls}\ndefault_pool_size = 4\nserver_idle_timeout = 5`, "app");
      const gateway = await startGateway(pooler.port);
      ends.push(gateway.stop);
      const create = () => {
        const database = server.create();
        newest.name = database.name;
        database.sql(`alter database ${database.name} connection limit 6; grant create on schema public to app; create publication everything for all tables`);
        return { ...database, url: `postgresql://app@127.0.0.1:${gateway.port}/${database.name}` };
      };
      return { ...server, port: gateway.port, create };
    },
    async stop() {
      await Promise.all(ends.map((end) => end()));
      await server.crash();
      rmSync(folder, { recursive: true });
    },
  };
  await server.start();
  return server;
}

/** The lines of a relay's configuration. */
export const tableOf = (url, leaseSeconds = 10) => `[postgres]\nurl = "${url}"\nlease_seconds = ${leaseSeconds}\n`;
