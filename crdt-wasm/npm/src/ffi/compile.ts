// Makes a module of whatever `init` is given.
import { isBuiltIn } from "../base/foreign.js";

interface Reply {
  ok: boolean;
  status: number;
  url: string;
  headers: { get(name: string): string | null };
  arrayBuffer(): Promise<ArrayBuffer>;
}

declare const WebAssembly: {
  Module: new (bytes: unknown) => object;
  compile(bytes: unknown): Promise<object>;
  compileStreaming?(reply: Reply): Promise<object>;
};
declare function fetch(address: unknown): Promise<Reply>;

/** Worklets lack these classes. */
function is(value: unknown, name: "URL" | "Request" | "Response"): boolean {
  const type: unknown = Reflect.get(globalThis, name);
  return isBuiltIn(value, name) || (typeof type === "function" && value instanceof type);
}

const isModule = (value: unknown): value is object => isBuiltIn(value, "WebAssembly.Module");

export function compileSync(source: unknown): object {
  return isModule(source) ? source : new WebAssembly.Module(source);
}

export async function compile(source: unknown): Promise<object> {
  if (typeof source === "string" || is(source, "URL") || is(source, "Request")) return compileReply(await fetch(source));
  if (is(source, "Response")) return compileReply(source as Reply);
  return isModule(source) ? source : WebAssembly.compile(source);
}

async function compileReply(reply: Reply): Promise<object> {
  if (!reply.ok) throw new Error(`could not load the wasm: ${reply.url} answers with the status ${reply.status}`);
  if (WebAssembly.compileStreaming && reply.headers.get("content-type") === "application/wasm") return WebAssembly.compileStreaming(reply);
  return WebAssembly.compile(await reply.arrayBuffer());
}
