// Chromium syncs many documents with a server that is far away.
import { createServer as createSite } from "node:http";
import { connect, createServer } from "node:net";
import { build } from "esbuild";
import type { Browser } from "playwright-core";

import { listen, type Server } from "./server.ts";

export const [PAGE_DOCUMENTS, ROUND_TRIP_MS, VISITS] = [50, 80, 5];

export async function visit(browser: Browser, server: Server, texts: string[]) {
  const { outputFiles } = await build({ entryPoints: ["page.ts"], bundle: true, format: "esm", target: "es2022", write: false });
  const site = createSite(({ url }, response) => {
    if (url === "/page.js") response.setHeader("content-type", "text/javascript").end(outputFiles[0].contents);
    else response.setHeader("content-type", "text/html").end("<!doctype html>");
  });
  let sockets = 0;
  const line = createServer({ noDelay: true }, (near) => {
    const far = connect({ port: server.port, host: "127.0.0.1", noDelay: true });
    for (const [from, to] of [[near, far], [far, near]]) {
      from.on("data", (bytes) => setTimeout(() => to.write(bytes), ROUND_TRIP_MS / 2));
      from.on("error", () => {}).on("close", () => setTimeout(() => to.end(), ROUND_TRIP_MS / 2));
    }
    sockets++;
  });
  const [port, times] = [await listen(site), [] as number[]];
  const given = JSON.stringify([server.system, `ws://127.0.0.1:${await listen(line)}`, texts.slice(0, PAGE_DOCUMENTS)]);
  while (times.length < VISITS) {
    await using page = await browser.newPage();
    await page.goto(`http://127.0.0.1:${port}/`);
    times.push(await page.evaluate(`import("/page.js").then(() => sync(...${given}))`));
  }
  site.close();
  line.close();
  return { page: times.sort((a, b) => a - b)[VISITS >> 1], sockets: sockets / VISITS };
}
