// The exports of the entry `crdt-wasm/textbook`, in every host.
export type { Bytes } from "../base/bytes.js";
export { CrdtError, type CrdtErrorCode } from "../base/errors.js";
export type { Value } from "../base/values.js";
export type { Written } from "../fields/register.js";
export { type Causality, VectorClock } from "./clock.js";
export { GCounter, PnCounter } from "./counter.js";
export type { Delta } from "./delta.js";
export { CounterMap } from "./map.js";
export { LwwRegister, MvRegister } from "./register.js";
export type { Replica } from "./replica.js";
export { OrSet } from "./set.js";
