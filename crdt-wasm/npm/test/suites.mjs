// Which test files make up a suite, and how Node runs each.
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";

/** These folders need more than Node and Chromium, and run only by their names. */
const APART = ["firefox", "hosts", "install", "mixed", "stores", "webkit"];
/** These files are slow, or examine the shipped files. `shipped` has them, and `quick` has the others. */
const SHIPPED = /^(bundle|cost|events|file|growth|instructions|leak|pack|small|upgrade|browser\/(bundlers|readme))\./;
/** Only `long` has these. `controls` tests other tests, and `examples` installs each example. */
const LONG = /^(controls|browser\/examples)\./;
/** `both` runs these on the wasm for Node and on that for pages. */
const TWICE = /^(doc|golden|items|newer|releases|rich|seed|stack|trap|tree|values|versions)\./;
/** These files are slow, or test mostly JavaScript. They run only on the wasm for Node, as do all child processes of tests. */
const ONCE = /^(assign|bundle|conflicts|controls|cost|documents|events|file|forms|frameworks|growth|instructions|layout|leak|link|pack|prosemirror|react|removals|simulator|small|systems|textarea|textbook|upgrade|vectors|watchdog)\./;
/** The source of a file that has a long form or random cases, or that imports a helper with them. */
const VARIES = /SHORT|SEED|\bchance\b|[sS]eeds\(|eachSeed/;
/** `soak` gives this file a step of its own. */
const SIMULATOR = "simulator.test.mjs";

const here = import.meta.dirname;
const filesIn = (folder) => readdirSync(join(here, folder)).filter((name) => name.endsWith(".test.mjs")).map((name) => folder + name);
const [inNode, inChromium] = [filesIn(""), filesIn("browser/")];
// The longest files start first, and the short ones fill the gaps at the end.
const all = [...new Set(["growth.test.mjs", ...inChromium, ...inNode])];

/**
 * The flags that V8 needs for a file. It may abort if one changes while it runs.
 * - Optimised code counts fewer calls, and the load of the machine decides when it is ready.
 * - The optimising compiler of wasm makes the largest stack frames. Normally it only gets code that has run for a while.
 */
const V8_FLAGS = {
  "cost.test.mjs": ["--no-opt"],
  "growth.test.mjs": ["--no-opt", "--no-maglev"],
  "growth.versions.test.mjs": ["--no-opt", "--no-maglev"],
  "instructions.test.mjs": ["--no-opt", "--no-maglev"],
  "removals.test.mjs": ["--no-opt", "--no-maglev"],
  "small.test.mjs": ["--no-opt", "--no-maglev"],
  "stack.test.mjs": ["--no-liftoff"],
};

/** A job has a name, and a test file with flags for Node, or another `program`. It may have an `env`. */
export const jobOf = (file, name = file, flags = []) => ({ name, flags: [...(V8_FLAGS[relative(here, file)] ?? []), ...flags], file });
const plain = (files) => files.map((name) => jobOf(join(here, name), name));
/** The build that starts first is the one that runs. */
const onWasmForPages = (files) => files.map((name) => jobOf(join(here, name), `${name} on the wasm for pages`, ["--import=./dist/index.js"]));
const TYPES = ["types", "types/dom", "types/editors", "types/status-page", "types/textbook"].map((name) => ({ name, program: ["node_modules/typescript/bin/tsc", "-p", `test/${name}`] }));

const isWanted = (name) => !(process.env.SHORT && LONG.test(name));
const onBoth = (files) => [...plain(files), ...onWasmForPages(files.filter((name) => inNode.includes(name) && (process.env.SHORT ? TWICE.test(name) : !ONCE.test(name))))];

const SUITES = {
  quick: () => [...plain(all.filter((name) => !SHIPPED.test(name) && !LONG.test(name))), ...TYPES],
  shipped: () => plain(all.filter((name) => SHIPPED.test(name))),
  both: () => onBoth(inNode.filter((name) => TWICE.test(name))),
  long: () => [
    ...plain(all.filter((name) => LONG.test(name) || (name !== SIMULATOR && VARIES.test(readFileSync(join(here, name), "utf8"))))),
    // These compare the two builds, so they take the cases of CI. With so few, a fresh seed could miss a floor by chance.
    ...onWasmForPages(inNode.filter((name) => !ONCE.test(name) && !TWICE.test(name))).map((job) => ({ ...job, env: { SHORT: "1", SEED: "0" } })),
  ],
  node: () => [...onBoth(inNode.filter(isWanted)), ...TYPES],
  browser: () => plain(inChromium.filter(isWanted)),
  ...Object.fromEntries(APART.map((folder) => [folder, () => plain(filesIn(`${folder}/`))])),
};

/** The jobs of a suite. Any other word stands for the files, for Node or Chromium, whose names contain it. */
export const jobsOf = (word) => (Object.hasOwn(SUITES, word) ? SUITES[word]() : onBoth(all.filter((name) => name.split("/").at(-1).includes(word))));
