// `node interrupted.mjs FOLDER FAULT STEP` opens a `fileStore`, and meets a fault at that change of the disk.
// It prints the name of each change, and then how the opening ended.
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

import { fileStore } from "crdt-wasm/store/file";

import { documentId } from "./sample.mjs";

const [folder, fault, at] = process.argv.slice(2);
let steps = 0;

/** Counts a change. A full disk stays full, but lets files be removed. */
function step(name, half = () => {}) {
  fs.writeSync(1, `${name}\n`);
  if (steps++ < Number(at) || fault === "lie" || (fault === "full" && name === "rm")) return;
  half();
  if (fault === "kill") process.kill(process.pid, "SIGKILL");
  throw Object.assign(new Error("ENOSPC: no space left on device"), { code: "ENOSPC" });
}

function watch(owner, name, changes = () => true) {
  const real = owner[name];
  owner[name] = async function (...given) {
    if (changes(...given)) step(name);
    return real.apply(this, given);
  };
}

const handle = await fs.promises.open(import.meta.filename);
await handle.close();
for (const name of ["writeFile", "sync", "datasync"]) watch(Object.getPrototypeOf(handle), name);
for (const name of ["mkdir", "writeFile", "rename", "rm", "open"]) watch(fs.promises, name, (path, flags) => path.startsWith(folder) && flags !== "r");
const { write } = fs;
fs.write = (fd, bytes, offset, length, ...rest) => {
  step("write", () => fs.writeSync(fd, bytes, offset, length >> 1));
  write(fd, fault === "lie" ? Buffer.alloc(bytes.length) : bytes, offset, length, ...rest);
};
syncBuiltinESMExports();

fs.writeSync(1, await fileStore(folder).open(documentId).then(() => "opened", () => "failed"));
