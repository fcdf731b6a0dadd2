// The journeys that run both in Node and in a page. Each checks what arrives.
import { jumpingClock } from "./clock.ts";
import { applied, type Card, cardsOf, check, pastesOf, type Patch, timed } from "./data.ts";
import { LIBRARIES, type Library, type Name } from "./libraries.ts";

/** Milliseconds or bytes. `share` is the part of the work that was done, if the whole would take minutes. */
export type Figure = { value: number; share?: number };
export type Figures = Record<string, Record<Name, Figure>>;

type Journey = (library: Library, share: number, trace: Patch[]) => Promise<Record<string, number>>;

export const ROUNDS = 3;
/** How much Automerge does of each journey. */
export const SHARES = { keys: 0.02, cards: 0.1, text: 0.01 };
export const [PACED_KEYS, PAUSE_MS] = [3_000, 150];

const keystrokes: Journey = async (library, share, trace) => {
  const patches = trace.slice(0, share * trace.length);
  const here = library.open();
  const there = library.open(here.encode());
  const [sender, receiver] = [library.codec?.(), library.codec?.()];
  let [bytes, packed] = [0, 0];
  here.onDelta((delta) => {
    const message = sender?.pack(delta) ?? delta;
    bytes += delta.length;
    packed += message.length;
    there.merge(receiver?.unpack(message) ?? message);
  });
  const [ms] = await timed(async () => {
    for (const patch of patches) await Promise.resolve(here.splice(...patch));
  });
  check(there.text() === applied(patches));
  for (const replica of [here, there]) await replica.dispose();
  return { keystroke: ms / patches.length, bytes: bytes / patches.length, packed: packed / patches.length };
};

/** The end of the trace, typed with pauses into one of two stored and linked replicas. The other one has a listener. */
const pacedKeystrokes: Journey = async (library, share, trace) => {
  const all = trace.slice(0, share * trace.length);
  const [first, patches] = [library.open(), all.slice(-share * PACED_KEYS)];
  for (const patch of all.slice(0, -patches.length)) first.splice(...patch);
  using clock = jumpingClock();
  const [here, there] = [await library.stored(first.encode()), await library.stored(first.encode())];
  const deliver = library.link(here, there);
  const pause = async () => {
    for (let third = 0; third < 3; third++) await clock.pass(PAUSE_MS / 3).then(deliver);
  };
  let heard = 0;
  there.watch(() => heard++);
  for (let turn = 0; turn < 20; turn++) await pause();
  const start = clock.steady();
  for (const patch of patches) {
    here.splice(...patch);
    await pause();
  }
  const ms = clock.steady() - start;
  for (let turn = 0; turn < 20; turn++) await pause();
  check(there.text() === applied(all) && heard >= patches.length / 2);
  for (const replica of [first, here, there]) await replica.dispose();
  return { paced: ms / patches.length };
};

const cards: Journey = async (library, share) => {
  const all = cardsOf(share);
  const [here, fromData, live] = [library.open(), library.open(), await library.stored()];
  const [fill] = await timed(() => here.fill(all));
  const [data] = await timed(() => fromData.setCards(all));
  let heard = 0;
  live.watch(() => heard++);
  const [stored] = await timed(() => (live.fill(all), live.flush?.()));
  const bytes = here.encode();
  const [read, [there, shown]] = await timed(() => {
    const loaded = library.open(bytes);
    return [loaded, loaded.cards() as Card[]] as const;
  });
  check(all.every(({ title, done, rank }, at) => String(shown[at].title) === title && shown[at].done === done && shown[at].rank === rank));
  check(heard > 0 && [fromData, live].every((replica) => replica.cards().length === all.length));
  for (const replica of [here, fromData, live, there]) await replica.dispose();
  return { fill, data, stored, read };
};

const largeText: Journey = async (library, share) => {
  const [here, pastes] = [library.open(), pastesOf(share)];
  for (const patch of pastes) here.splice(...patch);
  const bytes = here.encode();
  const [load, [there, text]] = await timed(() => {
    const loaded = library.open(bytes);
    return [loaded, loaded.text()] as const;
  });
  for (const replica of [here, there]) await replica.dispose();
  const synced = (await library.sync?.(bytes)) ?? { clientMs: load, text };
  check(text === pastes[0][2].repeat(pastes.length) && synced.text === text);
  return { load, sync: synced.clientMs };
};

/** The best of some rounds, in which the libraries take turns. */
export async function best(measure: (library: Library, share: number) => Promise<Record<string, number>>, ofAutomerge: number, rounds = ROUNDS): Promise<Figures> {
  const figures: Figures = {};
  for (let round = 0; round < rounds; round++) {
    for (const [name, library] of Object.entries(LIBRARIES) as [Name, Library][]) {
      const share = name === "automerge" ? ofAutomerge : undefined;
      for (const [row, value] of Object.entries(await measure(library, share ?? 1))) {
        figures[row] = { ...figures[row], [name]: { value: Math.min(value, figures[row]?.[name]?.value ?? Infinity), share } };
      }
    }
  }
  return figures;
}

export async function travel(trace: Patch[]): Promise<Figures> {
  const journeys: [Journey, number][] = [[keystrokes, SHARES.keys], [pacedKeystrokes, SHARES.keys], [cards, SHARES.cards], [largeText, SHARES.text]];
  const figures: Figures = {};
  for (const [journey, ofAutomerge] of journeys) Object.assign(figures, await best((library, share) => journey(library, share, trace), ofAutomerge));
  return figures;
}
