// The memory that a process uses. Node's own figures leave out that of wasm modules.
import assert from "node:assert/strict";
import { Session } from "node:inspector/promises";
import { setTimeout } from "node:timers/promises";

/** The size of all memories of wasm, whichever library has made them. */
async function wasmBytes(): Promise<number> {
  const session = new Session();
  session.connect();
  const prototype = await session.post("Runtime.evaluate", { expression: "WebAssembly.Memory.prototype" });
  const { objects } = await session.post("Runtime.queryObjects", { prototypeObjectId: prototype.result.objectId! });
  const functionDeclaration = "function () { return this.reduce((sum, memory) => sum + memory.buffer.byteLength, 0); }";
  const { result } = await session.post("Runtime.callFunctionOn", { objectId: objects.objectId, functionDeclaration });
  session.disconnect();
  return result.value;
}

async function used(): Promise<number> {
  const wasm = await wasmBytes();
  // Buffers are freed after the collection that finds them.
  for (let turns = 0; turns < 2; turns++) await setTimeout(20, globalThis.gc?.());
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external + wasm;
}

/** `growthOf` enlarges this memory by a known amount, to check that the memory of wasm is counted exactly once. */
const probe = new WebAssembly.Memory({ initial: 0 });

/** The bytes by which `work` makes the heap, the buffers and the wasm grow. */
export async function growthOf(work: () => unknown): Promise<number> {
  const first = await used();
  probe.grow(1_000);
  const before = await used();
  assert.equal(Math.round((before - first) / 1_000 / 65_536), 1, "the memory of wasm must count once");

  await work();
  return (await used()) - before;
}
