// Runs tests of the package, over what was built: `node test/run.mjs [SUITE | FILE | WORD]…`. `suites.mjs` has the suites, and
// without an argument it runs `browser` and `node`. Tests in Chromium build the relay, unless RELAY names the program.
//
// SHORT=1 leaves out repetitions. SEED=N gives the random tests other cases. TEST_TIMES names a file that gets a line for each test.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";

import { jobOf, jobsOf } from "./suites.mjs";

/** One more than there are cores, as tests often wait. Each may start a browser, so there is a limit. */
const AT_ONCE = Math.min(availableParallelism() + 1, 6);

const folder = join(import.meta.dirname, "..");
const words = process.argv.length > 2 ? process.argv.slice(2) : ["browser", "node"];
const jobs = words.flatMap((word) => {
  const found = word.endsWith(".test.mjs") ? [jobOf(resolve(word), relative(join(folder, "../.."), word))] : jobsOf(word);
  if (found.length > 0) return found;
  console.error(`no test file has "${word}" in its name`);
  process.exit(1);
});
if (words.includes("hosts")) {
  const { status } = spawnSync("npm", ["ci", "--no-audit", "--no-fund"], { cwd: join(folder, "test/hosts"), stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
}

const scratch = mkdtempSync(join(tmpdir(), "crdt-times-"));

/** Runs a job, and prints its output in one piece. Returns the reasons if it has failed. */
async function run({ name, file, flags, program, env }, nth) {
  const [start, times, output] = [performance.now(), join(scratch, `${nth}`), []];
  const reporters = ["--test-reporter=spec", "--test-reporter-destination=stdout", "--test-reporter=./test/times.mjs", `--test-reporter-destination=${times}`];
  const args = program ?? [...flags, "--import=./test/watchdog.mjs", "--expose-gc", ...reporters, file];
  appendFileSync(times, "");
  const child = spawn(process.execPath, args, { cwd: folder, env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "pipe"] });
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes) => output.push(bytes));
  // A server that a killed test has left behind would keep the pipes open for ever.
  child.on("exit", () => setTimeout(() => [child.stdout, child.stderr].forEach((stream) => stream.destroy()), 2_000).unref());
  const [status] = await once(child, "close");
  const seconds = ((performance.now() - start) / 1_000).toFixed(1);
  console.log(`# ${name} has ${status === 0 ? "passed" : "FAILED"} in ${seconds} s\n${Buffer.concat(output)}`);
  if (process.env.TEST_TIMES) appendFileSync(process.env.TEST_TIMES, readFileSync(times, "utf8").replaceAll("\t", () => `\t${name}: `));
  return status === 0 ? undefined : String(Buffer.concat(output)).split("failing tests:").at(-1).slice(0, 4_000);
}

const [queue, failed] = [jobs.entries(), []];
async function work() {
  for (const [nth, job] of queue) {
    const reasons = await run(job, nth);
    if (reasons !== undefined) failed.push(`${job.name}\n${reasons}`);
  }
}
await Promise.all(Array.from({ length: AT_ONCE }, work));
rmSync(scratch, { recursive: true });

console.log(`${jobs.length - failed.length} of ${jobs.length} files have passed${process.env.SEED ? `, with SEED=${process.env.SEED}` : ""}`);
for (const failure of failed) console.log(`FAILED: ${failure}`);
process.exitCode = failed.length > 0 ? 1 : 0;
