// The two ways to serve the workspace. `cargo xtask` builds what they need, and names it in the environment.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer as createProxy, request } from "node:http";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream";

import { createServer, preview } from "vite";

const root = join(import.meta.dirname, "..");

/** Starts a server with a data folder of its own. Returns it and the address that it prints. */
async function start(context, program, argumentsFor) {
  const data = mkdtempSync(join(tmpdir(), "crdt-workspace-"));
  const server = spawn(program, argumentsFor(data));
  server.stderr.pipe(process.stderr);
  const closed = once(server, "close");
  context.after(async () => {
    server.kill("SIGKILL");
    await closed;
    rmSync(data, { recursive: true, force: true });
  });
  for await (const line of createInterface({ input: server.stdout })) if (line.startsWith("page")) return [server, line.split(" ").at(-1)];
  throw new Error(`${program} has ended`);
}

/** As `cargo xtask demo` does. Returns the address. */
export async function startDemo(context, { withScenes = false } = {}) {
  const { EXAMPLE, PAGE } = process.env;
  const [server, url] = await start(context, join(dirname(EXAMPLE), "workspace-server"), (data) => [join(root, "dist"), data, "127.0.0.1", "0"]);
  if (withScenes) {
    const [, stall] = await start(context, EXAMPLE, (data) => ["market", "serve", PAGE, data, "--quiet"]);
    server.stdin.write(`${stall}\n`);
  }
  return url;
}

/** As `npm run dev` or `npm run preview` does, with other settings. Returns the address. */
export async function startVite(context, command, settings) {
  const answer = ({ middlewares }) => void middlewares.use("/settings.json", (_, response) => response.end(JSON.stringify(settings)));
  const address = { host: "127.0.0.1", port: 0 };
  const plugins = [{ name: "settings", configureServer: answer, configurePreviewServer: answer }];
  // Vite would not notice that the package was built again.
  const config = { root, plugins, optimizeDeps: { force: true }, logLevel: "error", server: address, preview: address };
  const server = command === "dev" ? await (await createServer(config)).listen() : await preview(config);
  context.after(() => server.close());
  return server.resolvedUrls.local[0];
}

/** A proxy on this machine, for the `options` of a browser context. While it is cut, not even a service worker reaches a server. */
export async function startLine(context) {
  const sockets = new Set();
  let isCut = false;
  const isOpenTo = (host) => !isCut && host.startsWith("127.0.0.1:");
  const proxy = createProxy((asked, answer) => {
    if (!isOpenTo(new URL(asked.url).host)) return answer.destroy();
    const passed = request(asked.url, { method: asked.method, headers: asked.headers }, (got) => got.pipe(answer.writeHead(got.statusCode, got.headers)));
    asked.pipe(passed).on("error", () => answer.destroy());
  });
  proxy.on("connection", (socket) => sockets.add(socket));
  proxy.on("connect", ({ url }, socket) => {
    socket.on("error", () => {});
    if (!isOpenTo(url)) return socket.destroy();
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(socket, connect(Number(url.split(":")[1]), "127.0.0.1"), socket, () => {});
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const cut = () => {
    isCut = true;
    for (const socket of sockets) socket.destroy();
  };
  context.after(() => {
    proxy.close();
    cut();
  });
  const options = { proxyServer: `127.0.0.1:${proxy.address().port}`, proxyBypassList: ["<-loopback>"] };
  return { options, cut, mend: () => (isCut = false) };
}
