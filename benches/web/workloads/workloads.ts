// The workloads B1 to B4 of crdt-benchmarks (Kevin Jahns), written from their description. Each checks that the replicas agree.
import { applied, check, type Patch, randomFrom, timed } from "../journeys/data.ts";
import type { Library, Replica, Scalar } from "../journeys/libraries.ts";

export const N = 6_000;

/** Returns the milliseconds of the work, and a replica with its result. */
type Workload = (library: Library, n: number, trace: Patch[]) => Promise<[ms: number, result: Replica]>;
type Edit = (replica: Replica) => void;
type Random = ReturnType<typeof randomFrom>;

const times = <T>(length: number, make: (nth: number) => T) => Array.from({ length }, (_, nth) => make(nth));
const letters = (below: Random, length: number) => times(length, () => String.fromCharCode(97 + below(26))).join("");
const word = (below: Random) => letters(below, 2 + below(9));
const numberOf = (below: Random) => below(0x7fff_ffff);
const splice = (patch: Patch) => (replica: Replica) => replica.splice(...patch);

/** Makes n patches, each for the text that those before it have left. */
type Typing = (below: Random, n: number, length: number) => Patch[];
const typing =
  (next: (below: Random, length: number) => Patch): Typing =>
  (below, n, length) =>
    times(n, () => {
      const patch = next(below, length);
      length += patch[2].length - patch[1];
      return patch;
    });
const APPEND = typing((below, length) => [length, 0, letters(below, 1)]);
const PREPEND = typing((below) => [0, 0, letters(below, 1)]);
const LETTERS = typing((below, length) => [below(length + 1), 0, letters(below, 1)]);
const WORDS = typing((below, length) => [below(length + 1), 0, word(below)]);
const WORDS_AND_DELETIONS = typing((below, length) => {
  const at = below(length + 1);
  return at === length || below(2) === 0 ? [at, 0, word(below)] : [at, 1 + below(Math.min(9, length - at)), ""];
});
const STRING: Typing = (below, n) => [[0, 0, letters(below, n)]];

/** B1: one client edits, and sends each edit to another one. */
async function sent(library: Library, edits: Edit[], isRight: (there: Replica) => boolean): ReturnType<Workload> {
  const here = library.open();
  const there = library.open(here.encode());
  here.onDelta((bytes) => there.merge(bytes));
  const [ms] = await timed(async () => {
    for (const edit of edits) await Promise.resolve(edit(here));
  });
  check(isRight(there));
  void there.dispose();
  return [ms, here];
}

const typed =
  (make: Typing): Workload =>
  (library, n) => {
    const patches = make(randomFrom(1), n, 0);
    return sent(library, patches.map(splice), (there) => there.text() === applied(patches));
  };

const numbers =
  (place: (below: Random, length: number) => number, areAtOnce = false): Workload =>
  (library, n) => {
    const [below, all] = [randomFrom(1), [] as number[]];
    const edits = times(n, (length): Edit => {
      const [at, number] = [place(below, length), numberOf(below)];
      all.splice(at, 0, number);
      return (replica) => replica.insert(at, number);
    });
    return sent(
      library,
      areAtOnce ? [(replica) => replica.setItems(all)] : edits,
      (there) => String(there.items()) === String(all),
    );
  };

/** B2 and B3: clients begin with one state, and each makes one edit. B2 times only the merges. */
async function concurrent(library: Library, start: string, edits: Edit[], isEditTimed: boolean): ReturnType<Workload> {
  const first = library.open();
  if (start) first.splice(0, 0, start);
  const bytes = first.encode();
  const clients = edits.map(() => library.open(bytes));
  const [editMs, updates] = await timed(() => clients.map((client, nth) => client.update(() => edits[nth](client))));
  const catchUp = (nth: number, others = updates.toSpliced(nth, 1), client = clients[nth]) =>
    client.mergeAll ? client.mergeAll(others) : others.forEach((update) => client.merge(update));
  const [ms] = await timed(() => catchUp(0));
  catchUp(1);
  const shown = (replica: Replica) => JSON.stringify([replica.text(), replica.items(), replica.value()]);
  check(shown(clients[0]) === shown(clients[1]) && shown(clients[0]) !== shown(first));
  for (const replica of [first, ...clients.slice(1)]) void replica.dispose();
  return [isEditTimed ? editMs + ms : ms, clients[0]];
}

const two =
  (make: Typing): Workload =>
  (library, n) => {
    const below = randomFrom(1);
    const edits = times(2, () => make(below, n, 100)).map(
      (patches): Edit =>
        (replica) =>
          patches.forEach((patch) => replica.splice(...patch)),
    );
    return concurrent(library, letters(below, 100), edits, false);
  };

const many =
  (edit: (replica: Replica, nth: number, count: number) => void): Workload =>
  (library, n) => {
    const count = Math.floor(20 * Math.sqrt(n));
    return concurrent(
      library,
      "",
      times(count, (nth) => (replica) => edit(replica, nth, count)),
      true,
    );
  };

const set = (value: (nth: number, count: number) => Scalar) =>
  many((replica, nth, count) => replica.setValue(value(nth, count)));

/** B4: one client replays recorded editing. */
const replay: Workload = async (library, n, trace) => {
  const [patches, here] = [trace.slice(0, (trace.length * n) / N), library.open()];
  const [ms, text] = await timed(() => (patches.forEach((patch) => here.splice(...patch)), here.text()));
  check(text === applied(patches));
  return [ms, here];
};

export const WORKLOADS: Record<string, Workload> = {
  "B1.1 append letters": typed(APPEND),
  "B1.2 insert a string": typed(STRING),
  "B1.3 prepend letters": typed(PREPEND),
  "B1.4 letters anywhere": typed(LETTERS),
  "B1.5 words anywhere": typed(WORDS),
  "B1.6 insert a string, delete it": typed((below, n) => [...STRING(below, n, 0), [0, n, ""]]),
  "B1.7 words and deletions": typed(WORDS_AND_DELETIONS),
  "B1.8 append numbers": numbers((_, length) => length),
  "B1.9 an array at once": numbers((_, length) => length, true),
  "B1.10 prepend numbers": numbers(() => 0),
  "B1.11 numbers anywhere": numbers((below, length) => below(length + 1)),
  "B2.1 a string each": two(STRING),
  "B2.2 letters anywhere": two(LETTERS),
  "B2.3 words anywhere": two(WORDS),
  "B2.4 words and deletions": two(WORDS_AND_DELETIONS),
  "B3.1 a number in a map": set((nth) => nth),
  "B3.2 an object in a map": set((nth) => ({ name: `client ${nth}`, address: "here" })),
  "B3.3 a string in a map": set((nth, count) => String(nth).repeat(count / 20)),
  "B3.4 a string in an array": many((replica, nth) => replica.insert(0, String(nth))),
  "B4 recorded editing": replay,
};
