// A proxy before the database, which can lose its replies.
import { once } from "node:events";
import { connect, createServer } from "node:net";

export async function startWire(port) {
  const sockets = new Set();
  let isDeaf = false;
  const server = createServer({ noDelay: true }, (relay) => {
    const database = connect({ port, host: "127.0.0.1", noDelay: true });
    for (const [one, other] of [[relay, database], [database, relay]]) {
      sockets.add(one);
      one.on("error", () => {}).on("close", () => {
        sockets.delete(one);
        other.destroy();
      });
    }
    relay.pipe(database);
    database.on("data", (bytes) => isDeaf || relay.write(bytes));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const reset = () => {
    isDeaf = false;
    for (const socket of sockets) socket.destroy();
  };
  return {
    port: server.address().port,
    /** Statements still take effect, until `reset`. */
    loseReplies: () => (isDeaf = true),
    reset,
    stop() {
      reset();
      server.close();
    },
  };
}
