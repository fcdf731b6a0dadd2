// Runs `crdt-wasm/unpacker.rs`.
import { unhex } from "../base/bytes.js";

interface Unpacker {
  memory: { buffer: ArrayBuffer; grow(pages: number): number };
  unpack(text: number, textLength: number, wasm: number, wasmLength: number): void;
}

declare const WebAssembly: {
  Module: { new (bytes: Uint8Array): object; customSections(module: object, name: string): ArrayBuffer[] };
  Instance: new (module: object) => { exports: Unpacker };
};
declare const TextEncoder: new () => { encodeInto(text: string, to: Uint8Array): void };

const PAGE_BYTES = 65_536;

/** Returns the bytes of `crdt.wasm`. */
export function unpack(unpacker: string, length: number, text: string): Uint8Array<ArrayBuffer> {
  return run(new WebAssembly.Module(unhex(unpacker)), length, text.length, (room) => new TextEncoder().encodeInto(text, room));
}

/** Returns the bytes of `crdt.wasm` for the module of `packed.wasm`, and any other module as it is. */
export function unpacked(module: object): object {
  const [section] = WebAssembly.Module.customSections(module, "packed");
  if (!section) return module;
  const text = new Uint8Array(section, 4);
  return run(module, new DataView(section).getUint32(0, true), text.length, (room) => room.set(text));
}

function run(unpacker: object, length: number, textLength: number, writeText: (room: Uint8Array) => void): Uint8Array<ArrayBuffer> {
  const { exports } = new WebAssembly.Instance(unpacker);
  const start = exports.memory.grow(Math.ceil((length + textLength) / PAGE_BYTES)) * PAGE_BYTES;
  writeText(new Uint8Array(exports.memory.buffer, start + length));
  exports.unpack(start + length, textLength, start, length);
  return new Uint8Array(exports.memory.buffer, start, length);
}
