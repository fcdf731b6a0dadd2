// All that the script says to people, in one place. What never changes is in `index.html`: it is there before any script runs,
// and for who reads the page without one.

const count = (many: number, one: string) => (many === 1 ? `1 ${one}` : `${many} ${one}s`);
const because = (error: unknown) => (error instanceof Error ? error.message : String(error));

/** As people write prices. */
export const money = (cents: number) => `€ ${(cents / 100).toFixed(2)}`;

export const bytes = (size: number) => (size < 1_000 ? `${size} B` : `${(size / 1_000).toFixed(1)} kB`);

/** The name of a tab that has none. */
export const nobody = "somebody";

/** What tabs call themselves, until somebody knows better. */
export const birds = [
  ...["Avocet", "Bittern", "Dipper", "Dunlin", "Egret", "Fieldfare", "Goldcrest", "Heron", "Hoopoe", "Kestrel", "Knot", "Linnet"],
  ...["Martin", "Merlin", "Nightjar", "Osprey", "Plover", "Redstart", "Robin", "Siskin", "Swift", "Teal", "Wagtail", "Wren"],
];

export const link = {
  offline: "Offline: edits are sent later",
  connecting: "Connecting…",
  syncing: "Syncing…",
  synced: "Synced",
};

export const scenes = {
  title: (scene: string) => `${scene} · Market stall`,
  prev: (scene: string) => `← ${scene}`,
  next: (scene: string) => `${scene} →`,
};

export const trouble = {
  notOpened: (error: unknown) => `The stall could not be opened: ${because(error)}`,
  notMade: (error: unknown) => `That edit was not made: ${because(error)}`,
  storageFailed: "This browser can't save any more: no more edits are possible.",
  reopened: "The package crashed, so the stall was loaded again from this browser.",
  replicaChanged: "Another replica used the id of this tab, so this tab has a new one.",
};

/** What a browser keeps from a page that came over a network in the clear. */
export const insecure =
  "This address is not a secure one (no https, not this machine), so this tab can't store a replica id. The relay lends it one " +
  "until the page is closed. Everything else works.";

const left = (seats: number) => `${count(seats, "seat")} left`;

export const seats = {
  sold: (seats: number) => `Sold. ${left(seats)}.`,
  none: "Refused: no seat is left.",
  noRight: (seats: number) => `Refused: ${left(seats)}, but the right to sell is held by another replica. If both could sell without asking, one seat would be sold twice.`,
  added: "Seat added. This tab has the right to sell it.",
  handed: (to: string) => `${to} may sell one seat more, this tab one less.`,
  nothingToHand: "There is no right here to hand over.",
  reclaimed: (rights: number) => `This tab has taken over ${rights === 1 ? "1 right" : `${rights} rights`}.`,
  nothingToReclaim: "Nobody who has left holds a right.",
  notReclaimed: "Refused: taking rights back needs the servers. Go online, and try again.",
  nobody: "nobody yet",
};

const relay = (at: 0 | 1) => (at === 0 ? "relay A" : "relay B");

export const reads = {
  orderAndMove: (to: 0 | 1) => `Order and move to ${relay(to)}`,
  waiting: (at: 0 | 1) => `Waiting for ${relay(at)}…`,
  saw: {
    there: (order: number, at: 0 | 1) => `✓ Order ${order} is at ${relay(at)}`,
    missing: (order: number, at: 0 | 1) => `✗ Order ${order} is missing at ${relay(at)}`,
    late: (order: number, at: 0 | 1) => `Refused: ${relay(at)} is still behind your token for order ${order}`,
  },
  waited: (ms: number) => `with token, waited ${ms.toFixed(0)} ms`,
  noToken: "without token",
  notOrdered: (at: 0 | 1) => `Nothing was ordered: ${relay(at)} is still behind your token. Is the plug in?`,
  failed: (error: unknown) => `That did not finish: ${because(error)}`,
  slow: "slow cable",
  unplugged: "unplugged",
};

export const age = {
  badge: { fresh: "≤ 5 s old", old: "too old", asking: "asking…" },
  atMost: (ms: number) => `age: at most ${(Math.ceil(ms / 100) / 10).toFixed(1)} s`,
  unknown: "age: unknown",
};

export const order = {
  reached: "most voters answer",
  notReached: "no majority",
  asking: "Asking the voters…",
  unknown: "Not decided yet. It may still take effect…",
  noMajority: "No majority. Nothing has changed.",
  notYet: "No majority agreed in time. Nothing has changed.",
  took: (end: string, ms: number) => `${end} (${ms.toFixed(0)} ms)`,
  yours: (name: string) => `“${name}” is yours.`,
  taken: (name: string, owner: unknown) => `Refused: “${name}” belongs to ${owner}.`,
  owns: (name: unknown, owner: unknown) => `${name}: ${owner}`,
  record: (id: string) => `record {${id.slice(0, 6)}, ${id.split(":")[1]}}`,
  paid: (who: string) => `The ${who} has paid.`,
  tooLittle: (who: string) => `Refused: the ${who} has too little.`,
};

const liked = (likes: number) => count(likes, "like");

export const levels = {
  names: { eventual: "What is here", bounded: "At most 5 s old", quorum: "All that is confirmed", committed: "Only what is confirmed" },
  likes: liked,
  missed: (likes: number) => `not confirmed: ${liked(likes)}`,
  age: (ms: number) => `${(ms / 1_000).toFixed(1)} s`,
  unknown: "unknown",
  cost: (sent: string, ms: number) => `${sent}, ${ms.toFixed(0)} ms`,
} as const;

export const policies = {
  trying: "Trying …",
  stale: (price: number) => `✗ Stale: the price is ${price}`,
};
