// What wasm-bindgen makes of crdt-wasm/src: its own declarations are not shipped, so that none of them becomes public.
// SEAM.md has the rules, and leads to each function. A number below 0, or a first byte other than 0, is the code of an error.
type Bytes = Uint8Array<ArrayBuffer>;

export function open(
  about: Uint8Array,
  fresh: Uint8Array,
  seed: Uint8Array,
  flags: number,
  load: number,
  steady: number,
  wall: number,
): number;
export function load_begin(seed: number): number;
export function load(load: number, rows: Uint8Array): number;
export function load_withdraw(load: number, withdrawal: Uint8Array): number;
export function load_readers(load: number, doc: number, steady: number, wall: number): number;
export function guard(doc: number, ids: Uint8Array): number;
export function show(doc: number, steady: number, wall: number): number;
export function load_merge(load: number, doc: number, steady: number, wall: number): number;
export function load_copy(load: number, doc: number, steady: number, wall: number): number;
export function fold(load: number): Bytes;
export function load_drop(load: number): number;
export function dispose(doc: number): number;
export function scope_of(name: Uint8Array): Bytes;
export function replica(doc: number): Bytes;
export function id_after(doc: number): Bytes;
export function adopt(doc: number, id: Uint8Array, next: number, steady: number, wall: number): number;
export function set_deltas(doc: number, on: number): number;

export function pass(doc: number, parent: number, key: Uint8Array, kind: number): number;
export function field(doc: number, parent: number, key: Uint8Array, kind: number): number;

export function begin(doc: number, steady: number, wall: number): number;
export function add(doc: number, handle: number, by: number): number;
export function inherit(doc: number, handle: number): number;
export function grant(doc: number, handle: number, to: Uint8Array, amount: number): number;
export function set_flag(doc: number, handle: number, on: number): number;
export function write(doc: number, handle: number, value: Uint8Array): number;
export function write_entry(doc: number, handle: number, key: Uint8Array, value: Uint8Array): number;
export function insert(doc: number, handle: number, value: Uint8Array): number;
export function remove(doc: number, handle: number, value: Uint8Array): number;
export function splice(doc: number, handle: number, splices: Uint8Array): number;
export function item(doc: number, handle: number, index: number): Bytes;
export function position(doc: number, handle: number, id: Uint8Array): number;
export function tree_edit(doc: number, handle: number, action: number, node: Uint8Array, parent: Uint8Array, index: number): number;
export function tree_read(doc: number, handle: number, question: number, about: Uint8Array): Bytes;
export function archive_save(doc: number, archive: Uint8Array, state: Uint8Array, name: Uint8Array, limits: Uint8Array, wall: number): Bytes;
export function archive_remove(doc: number, archive: Uint8Array, id: number, limits: Uint8Array, wall: number): Bytes;
export function archive_erase(doc: number, archive: Uint8Array, handle: number, force: number): Bytes;
export function erase_hidden(doc: number, handle: number): Bytes;
export function encode_shown(doc: number): Bytes;
export function conflicts(doc: number, watch: number): Bytes;
export function settle_conflict(doc: number, edit: Uint8Array, again: number): Bytes;
export function migration(doc: number, name: Uint8Array, draft: Uint8Array): Bytes;
export function writers(doc: number): number;
export function forget_log(doc: number): number;
export function archive_list(doc: number, archive: Uint8Array): Bytes;
export function archive_view(doc: number, archive: Uint8Array, id: number): Bytes;
export function successive(doc: number, from: Uint8Array, to: Uint8Array): Bytes;
export function restore(doc: number, state: Uint8Array): Bytes;
export function sign_in(doc: number, user: Uint8Array): number;
export function authors(doc: number, handle: number): Bytes;
export function arrange(doc: number, handle: number, from: number, to: number): number;
export function clear(doc: number, handle: number): number;
export function history_open(doc: number, steps: number): number;
export function history_close(doc: number, history: number): number;
export function history_record(doc: number, history: number, joins: number): number;
export function history_can(doc: number, history: number): number;
export function undo(doc: number, history: number, redo: number): Bytes;
export function commit(doc: number, flush: number): Bytes;
export function end(doc: number): number;
export function changes_made(doc: number): number;
export function set_changes(doc: number, report: number): number;
export function flush(doc: number, steady: number, wall: number): number;

export function counter(doc: number, handle: number): number;
export function flag(doc: number, handle: number): number;
export function size(doc: number, handle: number): number;
export function has(doc: number, handle: number, value: Uint8Array): number;
export function there(doc: number, handle: number): number;
export function anchor(doc: number, handle: number, at: number, after: number): Bytes;
export function resolve(doc: number, handle: number, anchor: Uint8Array): number;
export function rich_edit(doc: number, handle: number, action: number, id: Uint8Array, at: number, count: number, payload: Uint8Array): number;
export function rich_read(doc: number, handle: number, question: number, id: Uint8Array, from: number, to: number, payload: Uint8Array): Bytes;
export function read(doc: number, handle: number): Bytes;
export function set_shape(doc: number, shape: Uint8Array): number;
export function read_plain(doc: number, handle: number, path: Uint8Array): Bytes;
export function read_items(doc: number, handle: number): Bytes;
export function plan(doc: number, handle: number, wish: number, base: Uint8Array, next: Uint8Array): Bytes;
export function write_planned(doc: number, handle: number, plan: number, is_json: number): Bytes;
export function remove_keys(doc: number, handle: number, key: Uint8Array): number;
export function other_types(doc: number, handle: number, samples: number): Bytes;
export function compare(data: Uint8Array): Bytes;

export function codec_open(): number;
export function codec_run(codec: number, bytes: Uint8Array, unpacks: number): Bytes;
export function codec_close(codec: number): number;

export function encode(doc: number): Bytes;
export function state(doc: number): Bytes;
export function digest(doc: number): Bytes;
export function version(doc: number): Bytes;
export function delta_since(doc: number, version: Uint8Array): Bytes;
export function merge(doc: number, bytes: Uint8Array, steady: number, wall: number): Bytes;

export function link_open(doc: number, kind: number, steady: number, wall: number): number;
export function link_receive(doc: number, link: number, frame: Uint8Array, steady: number, wall: number): number;
export function link_close(doc: number, link: number, steady: number, wall: number): number;
export function link_backlog(doc: number, link: number, bytes: number): number;
export function link_frames(doc: number, link: number, bytesMax: number): number;
export function seek_voters(doc: number, homes: number, steady: number, wall: number): number;
export function link_repair(doc: number, link: number, steady: number, wall: number): number;
export function link_rests(doc: number, link: number): number;
export function borrow(doc: number, link: number): number;
export function give_back(doc: number, link: number, steady: number, wall: number): number;
export function gossip(doc: number, link: number, bytes: Uint8Array): number;

export function poll(doc: number, steady: number, wall: number): Bytes;
export function durable(doc: number, ticket: number, steady: number, wall: number): number;
export function store_failed(doc: number): number;

export function join(doc: number, first: Uint8Array, second: Uint8Array): Bytes;
export function seen(doc: number, token: Uint8Array, before: number, steady: number, wall: number): Bytes;
export function ask(
  doc: number,
  token: Uint8Array,
  quorum: number,
  age: number,
  within: number,
  steady: number,
  wall: number,
): number;
export function acknowledge(
  doc: number,
  id: Uint8Array,
  last: number,
  ack: number,
  within: number,
  steady: number,
  wall: number,
): number;

export function draft(doc: number, steady: number, wall: number): Bytes;
export function propose(doc: number, within: number, steady: number, wall: number): number;
export function follow(doc: number, commit: number, within: number, steady: number, wall: number): number;
export function rights(doc: number, handle: number, amount: number, within: number, steady: number, wall: number): number;

export function inspect(doc: number): Bytes;
export function unacked(doc: number): number;
export function acks(doc: number, all: number): Bytes;
export function acks_join(doc: number, acks: Uint8Array): number;
export function acks_rows(doc: number): Bytes;
export function health(doc: number, steady: number, wall: number): Bytes;
export function set_window(doc: number, writes: number): number;

export function initSync(options: { module: unknown }): unknown;
export default function init(options: { module: unknown }): Promise<unknown>;
export function __wbg_reset_state(): void;
