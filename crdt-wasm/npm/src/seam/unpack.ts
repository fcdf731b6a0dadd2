// Runs `crdt-wasm/unpacker.rs`.

interface Unpacker {
  memory: { buffer: ArrayBuffer; grow(pages: number): number };
  unpack(text: number, textLength: number, wasm: number, wasmLength: number): void;
}

declare const WebAssembly: { Module: new (bytes: Uint8Array) => object; Instance: new (module: object) => { exports: Unpacker } };
declare const TextEncoder: new () => { encodeInto(text: string, to: Uint8Array): void };

const PAGE_BYTES = 65_536;

/** Returns the bytes of `crdt.wasm`. */
export function unpack(unpacker: readonly number[], length: number, text: string): Uint8Array<ArrayBuffer> {
  const { memory, unpack } = new WebAssembly.Instance(new WebAssembly.Module(new Uint8Array(unpacker))).exports;
  const start = memory.grow(Math.ceil((length + text.length) / PAGE_BYTES)) * PAGE_BYTES;
  new TextEncoder().encodeInto(text, new Uint8Array(memory.buffer, start + length));
  unpack(start + length, text.length, start, length);
  return new Uint8Array(memory.buffer, start, length);
}
