// What both entries give.
export type { Batch, Change } from "./fields/change.js";
export type { Bytes } from "./base/bytes.js";
export { createDeltaCodec, type DeltaCodec } from "./ffi/codec.js";
export type { Hub, HubHost, HubStatus, Port } from "./document/port.js";
export {
  createDoc,
  type Doc,
  type DocOptions,
  type Inspection,
  type MemoryDoc,
  newDocumentId,
  openDoc,
  type OpenOptions,
  type Receipt,
  type Signal,
  type StoredDoc,
} from "./document/doc.js";
export { CrdtError, type CrdtErrorCode } from "./base/errors.js";
export type { Field, Path } from "./base/field.js";
export type { BoundedCounter, Counter, GCounter, PnCounter } from "./fields/counter.js";
export type { Flag } from "./fields/flag.js";
export type { Json, JsonField, JsonObject } from "./fields/json/field.js";
export type { Item, ListField } from "./fields/list.js";
export type { LwwMap } from "./fields/lwwmap.js";
export type { GrowMap, MapField } from "./fields/map.js";
export type { TreeField, TreeParent } from "./fields/movable/field.js";
export type { TreeNode, TreeSnapshot, TreeTop } from "./fields/movable/outline.js";
export type { NodeData, TreeData } from "./fields/movable/data.js";
export type { LwwRegister, MvRegister, Written } from "./fields/register.js";
export type { Attrs, Block, Inline, RichData, RowData, TableRow } from "./fields/rich/blocks.js";
export type { RichCell, RichTable, RichTextField } from "./fields/rich/field.js";
export type { GrowSet, ValueSet } from "./fields/set.js";
export type { LargeSnapshot } from "./fields/snapshot.js";
export type { TextField } from "./fields/text.js";
export type { WholeMap } from "./fields/wholemap.js";
export type { Health } from "./document/health.js";
export type { Achieved, Ack, Acked, Answer, Level, ReadOptions, VoterOptions, Within } from "./calls/level.js";
export { connect, type Link, type LinkStatus } from "./document/link.js";
export type { Progress } from "./store/load.js";
export type { Notice } from "./document/notice.js";
export { openPresence, type Presence, type PresenceOptions, type Present } from "./document/presence.js";
export {
  type AssignOptions,
  type Data,
  type FieldOf,
  type FieldOptions,
  type FieldType,
  type ItemType,
  type KeyName,
  type KeyOf,
  type ListOptions,
  type Plain,
  type Root,
  type Schema,
  type Snapshot,
  type SnapshotOf,
  type Struct,
  type StructFields,
  type StructType,
  t,
  type ValueOptions,
} from "./fields/schema.js";
export type { Conflict } from "./document/conflicts.js";
export { dismissMissed, type EarlierMigration, idsOf, migrate, type Migration, readAs } from "./document/migrate.js";
export { copyOf, createSeed, plantSeed } from "./document/seed.js";
export type { Session } from "./calls/session.js";
export type { Governed, Policies, PolicyReport, PolicyWritten } from "./calls/policies.js";
export type { PolicyLevel, PolicyLevelPart, PolicyRule, PolicyWrite } from "./calls/rules.js";
export type { Span } from "./calls/span.js";
export type { Splice } from "./fields/splice.js";
export type { Status } from "./document/status.js";
export type { Kept, Store } from "./store/store.js";
export type { UndoHistory, UndoOptions } from "./fields/undo.js";
export type { Value } from "./base/values.js";
