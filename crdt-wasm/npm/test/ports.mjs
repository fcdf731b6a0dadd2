// Ports for servers that are killed and started again, while other test files run beside them.
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";

/** Below the ports that the system hands out, so no connection and no `listen(0)` takes one while its server is down. Above 10080, which `fetch` and browsers refuse. */
const [FIRST, END] = [10_081, 32_768];

const binds = (socket) => once(socket, "listening").then(() => true, () => false);

/** Returns a free TCP port. The UDP port of that number is held until this process ends, which keeps other test files off it. */
export async function freePort() {
  for (;;) {
    const port = randomInt(FIRST, END);
    const [claim, server] = [createSocket("udp4").bind(port, "127.0.0.1").unref(), createServer()];
    if ((await binds(claim)) && (await binds(server.listen(port, "127.0.0.1")))) {
      await once(server.close(), "close");
      return port;
    }
    claim.close();
  }
}
