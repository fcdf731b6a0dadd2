// The entry `crdt-wasm/textbook` under the condition `workerd`. That engine compiles wasm ahead of time, and never from bytes.
import module from "./textbook.wasm";
import { start } from "./textbook/start.js";

export * from "./textbook/all.js";

start(() => module);
