// Firefox as it is installed, driven through WebDriver BiDi.
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

import { launch } from "puppeteer-core";

/** Starts the program that `FIREFOX` names, or the one on the `PATH`, with a new profile. */
export function startFirefox() {
  const places = ["firefox-esr", "firefox"].flatMap((name) => process.env.PATH.split(delimiter).map((folder) => join(folder, name)));
  const executablePath = process.env.FIREFOX || places.find(existsSync);
  if (!executablePath) throw new Error("no Firefox: install the package firefox-esr, or set FIREFOX");
  // Each process costs time to start. Without DNS and proxy, Firefox reaches none of its own services.
  const extraPrefsFirefox = { "dom.ipc.processCount": 1, "dom.ipc.processPrelaunch.enabled": false, "network.dns.disabled": true, "network.proxy.type": 0 };
  return launch({ browser: "firefox", executablePath, headless: true, timeout: 120_000, extraPrefsFirefox });
}
