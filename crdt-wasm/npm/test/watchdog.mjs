// For `node --import`: ends a test file that hangs, and names the test. A thread does it, so an endless loop is ended, too.
import { writeSync } from "node:fs";
import { afterEach, beforeEach } from "node:test";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";

if (isMainThread && !process.execArgv.includes("--test") && process.argv[1]?.endsWith(".test.mjs")) {
  const watchSeconds = Number(process.env.TEST_SECONDS_MAX ?? 300);
  const watchdog = new Worker(new URL(import.meta.url), { execArgv: [], workerData: { watchSeconds } });
  watchdog.unref();
  watchdog.postMessage(`the set-up of ${process.argv[1]}`);
  beforeEach(({ name }) => watchdog.postMessage(`the test "${name}"`));
  afterEach(({ name }) => watchdog.postMessage(`what follows the test "${name}"`));
} else if (workerData?.watchSeconds) {
  let timer;
  parentPort.on("message", (what) => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      writeSync(2, `Error: ${what} did not end within ${workerData.watchSeconds} s\n`);
      process.kill(process.pid, "SIGKILL");
    }, 1000 * workerData.watchSeconds);
  });
}
