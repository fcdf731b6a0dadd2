// One table of addresses and certificates, tried by `psql` and by the relay. They agree, except where a row gives a reason.
import assert from "node:assert/strict";
import { appendFileSync, chownSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";

import { freePort, makeRelay } from "../browser/relay.mjs";
import { sleep, until } from "../wait.mjs";
import { startPostgres } from "./postgres.mjs";

const relay = await makeRelay();
const server = await startPostgres();
after(() => Promise.all([relay.stop(), server.stop()]));
// The first start creates the tables.
relay.env = { CRDT_RELAY__POSTGRES__URL: `postgresql://postgres@127.0.0.1:${server.port}/postgres?sslmode=disable` };
await relay.start();
await relay.kill("SIGTERM");
// psql would add the files and variables of whoever runs the test.
process.env.HOME = server.folder;
for (const name of Object.keys(process.env)) if (name.startsWith("PG")) delete process.env[name];

const file = (name) => join(server.folder, name);
const openssl = (line) => server.run("openssl", line.split(" ").filter(Boolean));
function write(name, text) {
  const { uid, gid } = statSync(server.folder);
  writeFileSync(file(name), text, { mode: 0o600 });
  chownSync(file(name), uid, gid);
  return file(name);
}

const AUTHORITY = "basicConstraints = critical,CA:true";
const NAMED = "subjectAltName = DNS:db.test";
const EC = "ec -pkeyopt ec_paramgen_curve:P-256";

/** Makes NAME.key and NAME.crt, which ends with its chain. Without extensions, it is of version 1. */
function certify(name, { by, commonName = "db.test", extensions, days = 2, key = EC } = {}) {
  openssl(`req -config empty.cnf -new -nodes -newkey ${key} -subj /CN=${commonName} -keyout ${name}.key -out ${name}.csr`);
  const [options, signer] = [`-in ${name}.csr -out ${name}.crt -days ${days}`, by && `-CA ${by}.crt -CAkey ${by}.key`];
  // Since OpenSSL 3.2, only `req` makes certificates of version 1.
  if (!extensions && HAS_X509V1 && days > 0) openssl(`req -config empty.cnf -x509v1 ${options} ${signer ?? `-key ${name}.key`}`);
  else openssl(`x509 -req ${options} ${signer ?? `-signkey ${name}.key`} ${extensions ? `-extfile ${write(`${name}.ext`, extensions)}` : ""}`);
  if (!extensions && days > 0) assert.match(openssl(`x509 -in ${name}.crt -text`), /Version: 1/);
  if (by) appendFileSync(file(`${name}.crt`), readFileSync(file(`${by}.crt`)));
  return name;
}

const HAS_X509V1 = !/^OpenSSL (1\.|3\.[01]\.)/.test(openssl("version"));
write("empty.cnf", "[req]\ndistinguished_name = names\n[names]\n");
const authority = (name, by, more = "") => certify(name, { by, commonName: name, extensions: AUTHORITY + more });
authority("root");
authority("stranger");
certify("impostor", { commonName: "root", extensions: AUTHORITY });
authority("middle", "root");
authority("last", "root", ",pathlen:0");
authority("too-deep", "last");
authority("mute", "root", "\nkeyUsage = digitalSignature");
authority("fenced", "root", "\nnameConstraints = critical,permitted;DNS:other.test");
certify("stale", { by: "root", commonName: "stale", extensions: AUTHORITY, days: -1 });
certify("plain", { by: "root", commonName: "plain", extensions: "basicConstraints = CA:false" });
certify("client", { by: "root", commonName: "holder" });

const PASSWORD = "p@ss/w:rd";
server.sql(`create user tls superuser; create user holder superuser; create user "ada@corp" superuser password '${PASSWORD}'`);
write("data/pg_hba.conf", 'host all postgres all trust\nhostssl all tls all trust\nhostssl all holder all cert\nhost all "ada@corp" all scram-sha-256\n');

async function serve(name, settings = "") {
  const files = { ssl_cert_file: `${name}.crt`, ssl_key_file: `${name}.key`, ssl_ca_file: "root.crt" };
  const lines = Object.entries(files).map(([setting, value]) => `alter system set ${setting} = '${file(value)}';`);
  server.sql(`alter system reset all; alter system set ssl = on; ${lines.join(" ")} ${settings}; select pg_reload_conf()`);
  await until(() => server.sql("show ssl_cert_file") === file(`${name}.crt`) || sleep(20), "PostgreSQL has the certificate");
}

function psqlConnects(address) {
  try {
    return server.run("psql", [address, "-XAtwc", "select 1"]) === "1";
  } catch {
    return false;
  }
}

/** An expectation is whether both connect, or a pattern for the error of a relay that is stricter than psql. */
function compare(rows) {
  const wrong = rows.flatMap(([address, expected]) => {
    relay.env = { CRDT_RELAY__POSTGRES__URL: JSON.stringify(address) };
    const { status, stderr } = relay.command("documents", "list", "--config", relay.config);
    const [psql, isStricter] = [psqlConnects(address), expected instanceof RegExp];
    const isRight = isStricter ? psql && expected.test(stderr) : psql === expected && (status === 0) === expected;
    return isRight && !stderr.includes(PASSWORD) ? [] : [{ address, expected, psql, relay: stderr }];
  });
  assert.deepEqual(wrong, []);
}

const place = `127.0.0.1:${server.port}`;
/** Only an encrypted connection gets in as this user. */
const url = (query, user = "tls") => `postgresql://${user}@${place}/postgres?${query}`;
const verify = (mode, root, host = "db.test") => `hostaddr=127.0.0.1 port=${server.port} host=${host} user=tls dbname=postgres sslmode=${mode} sslrootcert=${file(`${root}.crt`)}`;

// The certificate, who is trusted, and whether `verify-ca` and `verify-full` take it. Further hosts follow with their verdicts.
for (const [at, [title, made, root, isSigned, isNamed, hosts = {}]] of [
  ["version 3", { by: "middle", extensions: `${NAMED}\nkeyUsage = digitalSignature` }, "root", true, true, { "DB.test": true, "other.test": false, "127.0.0.1": false }],
  ["version 1, self-signed", { key: "rsa:2048" }, "itself", true, true, { "other.test": false }],
  ["version 1, by an authority", { by: "root" }, "root", true, true],
  ["version 1, by an intermediate", { by: "middle" }, "root", true, true],
  ["version 1, by the last allowed intermediate", { by: "last", key: "ed25519" }, "root", true, true],
  ["a self-signed authority", { extensions: AUTHORITY }, "itself", true, true],
  ["a self-signed authority with names", { extensions: `${AUTHORITY}\nsubjectAltName = DNS:*.db.test,IP:127.0.0.1` }, "itself", true, false, { "a.db.test": true, "a.b.db.test": false, "127.0.0.1": true }],
  ["an address as the common name", { by: "root", commonName: "127.0.0.1", extensions: NAMED }, "root", true, true, { "127.0.0.1": true }],
  ["only a common name", { by: "root", extensions: "basicConstraints = CA:false" }, "root", true, true],
  ["a common name beside another name", { by: "root", extensions: "subjectAltName = DNS:other.test" }, "root", true, false],
  ["a common name outside of the constraints", { by: "fenced", extensions: "basicConstraints = CA:false" }, "root", false, false],
  ["version 1, outside of the constraints", { by: "fenced" }, "root", false, false],
  ["version 1, by another key with the authority's name", { by: "impostor" }, "root", false, false],
  ["version 1, by a server", { by: "plain" }, "root", false, false],
  ["version 1, by a client of version 1", { by: "client" }, "root", false, false],
  ["version 1, below too many intermediates", { by: "too-deep" }, "root", false, false],
  ["version 1, by an intermediate that may not sign", { by: "mute" }, "root", false, false],
  ["version 1, by an expired intermediate", { by: "stale" }, "root", false, false],
  ["version 3, by an intermediate that may not sign", { by: "mute", extensions: NAMED }, "root", false, false],
  ["a key that only signs certificates", { extensions: `${AUTHORITY}\nkeyUsage = keyCertSign` }, "itself", false, false],
  ["expired", { by: "root", days: -1 }, "root", false, false],
  ["an authority for clients", { extensions: `${AUTHORITY}\nextendedKeyUsage = clientAuth` }, "itself", false, false],
  ["an authority with an unknown critical extension", { extensions: `${AUTHORITY}\n1.2.3.4 = critical,ASN1:NULL` }, "itself", false, false],
].entries()) {
  test(`certificate: ${title}`, async () => {
    const name = certify(`server-${at}`, made);
    const trusted = root === "itself" ? name : root;
    await serve(name);
    const older = [url("ssl_max_protocol_version=TLSv1.2"), true];
    const ifSigned = [[url(""), true], older, [verify("verify-ca", trusted, "other.test"), true], [verify("require", "stranger"), false]];
    const ofHosts = Object.entries({ "db.test": isNamed, ...hosts }).map(([host, verdict]) => [verify("verify-full", trusted, host), verdict]);
    compare([[url("sslmode=require"), true], ...ofHosts, ...(isSigned ? ifSigned : [])]);
  });
}

test("addresses", async () => {
  await serve(certify("usual", { by: "root", extensions: NAMED }));
  const [closed, login] = [await freePort(), `ada%40corp:${encodeURIComponent(PASSWORD)}`];
  const passfile = (name, port) => write(name, `# a comment\n127.0.0.1:${closed}:*:*:wrong\n127.0.0.1:${port}:*:ada@corp:${PASSWORD.replace(":", "\\:")}\n`);
  const holder = (key) => url(`sslcert=${file("client.crt")}&sslkey=${file(key)}`, "holder");
  const options = `ssl=true requiressl=1 sslmode=allow sslsni=0 sslcompression=0 sslrootcert= sslpassword=unused ssl_min_protocol_version=TLSv1.3
    target_session_attrs=primary target_session_attrs=prefer-standby gssencmode=disable gssencmode=prefer krbsrvname=postgres gsslib=gssapi
    keepalives=1&keepalives_idle=30&keepalives_interval=5&keepalives_count=3 tcp_user_timeout=9000 connect_timeout=5
    client_encoding=UTF8 fallback_application_name=relay application_name=it%27s%5C options=-c%20geqo%3Doff replication=false requirepeer=nobody
    sslmode=disable&sslmode=require`;
  compare([
    ...options.split(/\s+/).map((query) => [url(query), true]),
    ...["sslmode=disable", "sslmode=yes", "sslmod=require", "gssencmode=require", "target_session_attrs=standby", "ssl=false", "sslmode"].map((query) => [url(query), false]),
    [url("", login), true],
    [url("sslmode=require&channel_binding=require", login), true],
    [url("sslmode=disable&channel_binding=require", login), false],
    [url("", "ada%40corp:wrong"), false],
    [`postgres://${place}/postgres?user=tls&application_name=ops@${place}`, true],
    [`postgres://${place}/postgres?sslmode=disable&user=tls&application_name=ops@${place}`, false],
    [`postgresql:///postgres?host=127.0.0.1&port=${server.port}&user=ada@corp&password=${PASSWORD}`, true],
    [`postgresql://tls@127.0.0.1:${closed}/nothing?port=${server.port}&dbname=postgres`, true],
    [`postgresql://tls@127.0.0.1:${closed},${place}/postgres`, true],
    [`host = 127.0.0.1 port=${server.port} dbname=postgres user='ada@corp' password='${PASSWORD}' sslmode='require'`, true],
    [url(`passfile=${passfile("right", server.port)}`, "ada%40corp"), true],
    [url(`passfile=${passfile("other", closed)}`, "ada%40corp"), false],
    [url(`passfile=${file("missing")}`), true],
    [holder("client.key"), true],
    [holder("plain.key"), false],
    [url("sslmode=require", "holder"), false],
    // psql goes on without the check that these ask for.
    [url(`sslmode=require&sslrootcert=${file("missing")}`), /missing/],
    [url(`sslrootcert=${file("stranger.crt")}`, "postgres"), /UnknownIssuer/],
    [url(`sslcrl=${file("missing")}`), /`sslcrl` is not supported/],
  ]);
  await serve(certify("older", { by: "root", extensions: NAMED }), "alter system set ssl_max_protocol_version = 'TLSv1.2'");
  compare(["TLSv1.2", "TLSv1.3"].map((version) => [url(`sslmode=require&ssl_min_protocol_version=${version}`), version === "TLSv1.2"]));
});
