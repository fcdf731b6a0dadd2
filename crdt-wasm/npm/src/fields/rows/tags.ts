// The bytes that structure rows. `crdt-core/src/state/rows.rs` has their format.
import { type AnyType, KINDS } from "../schema.js";

/** Ends a body. */
export const END = 0xff;

/** The label of an item of a list, and the key of its content. */
export const NULL = 0;

const KIND_BITS = 0x1f;
const WHOLE = 0x20;
const JSON = 0x40;

export const tagOf = ({ kind, whole }: AnyType): number => KINDS[kind] | (whole ? WHOLE : 0);

/** Whether it is a list or an array of JSON. */
export const isList = (tag: number): boolean => (tag & KIND_BITS) === KINDS.list;

/** Whether its rows have ids, and not keys. */
export const hasIds = (tag: number): boolean => isList(tag) || (tag & KIND_BITS) === KINDS.tree;

/** A new tuple of JSON. Its body is the list of its numbers. */
export const TUPLE = KINDS.list | JSON | 0x80;

/** Whether it is an object or an array of JSON. */
export const isJson = (tag: number): boolean => (tag & JSON) !== 0;
