// A program for any runtime: it dials a port that refuses, and prints the first protocol that it asks for once the port listens.
import { once } from "node:events";
import { createServer } from "node:net";
import process from "node:process";

import { connect } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";
import { make, until } from "./help.mjs";

const server = createServer();
await once(server.listen(0, "127.0.0.1"), "listening");
const { port } = server.address();
await once(server.close(), "close");

const { status } = connect(make(), webSocket(`ws://127.0.0.1:${port}`));
let failures = 0;
status.subscribe(() => (failures += status.snapshot().state === "offline"));
// A socket whose failure nobody notices is given up after 15 seconds.
await until(() => failures >= 2, "two attempts fail", 25_000);

const [socket] = await once(server.listen(port, "127.0.0.1"), "connection");
const [request] = await once(socket, "data");
process.stdout.write(/^sec-websocket-protocol: *([^,\r]*)/im.exec(request)[1], () => process.exit());
