// The journeys that run both in Node and in a page. Each checks what arrives.
import { type Card, LIBRARIES, type Library, type Name, type Patch } from "./libraries.ts";

/** Milliseconds or bytes. `share` is the part of the work that was done, if the whole would take minutes. */
export type Figure = { value: number; share?: number };
export type Figures = Record<string, Partial<Record<Name, Figure>>>;

type Journey = (library: Library, share: number, trace: Patch[]) => Promise<Record<string, number>>;

export const ROUNDS = 3;

function check(isRight: boolean): void {
  if (!isRight) throw new Error("a replica shows other data than was written");
}

async function timed<R>(f: () => R): Promise<[ms: number, result: Awaited<R>]> {
  globalThis.gc?.();
  const start = performance.now();
  const result = await f();
  return [performance.now() - start, result];
}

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
  check(there.text() === patches.reduce((text, [at, count, more]) => text.slice(0, at) + more + text.slice(at + count), ""));
  for (const replica of [here, there]) replica.dispose();
  return { keystroke: ms / patches.length, bytes: bytes / patches.length, packed: packed / patches.length };
};

const cards: Journey = async (library, share) => {
  const all = Array.from({ length: 16_000 * share }, (_, rank) => ({ title: `What to do about card ${rank}`, done: rank % 2 === 0, rank }));
  const here = library.open();
  const [fill] = await timed(() => here.fill(all));
  const bytes = here.encode();
  const [read, [there, shown]] = await timed(() => {
    const loaded = library.open(bytes);
    return [loaded, loaded.cards() as Card[]] as const;
  });
  check(all.every(({ title, done, rank }, at) => String(shown[at].title) === title && shown[at].done === done && shown[at].rank === rank));
  for (const replica of [here, there]) replica.dispose();
  return { fill, read };
};

/** A hundred pastes of 100 kB. */
const largeText: Journey = async (library, share) => {
  let random = 1;
  const paste = Array.from({ length: 100_000 }, () => "  eettaoinshrdlu"[(random = (random * 48_271) % 0x7fff_ffff) % 16]).join("");
  const here = library.open();
  for (let at = 0; at < 100 * share; at++) here.splice(at * paste.length, 0, paste);
  const bytes = here.encode();
  const [load, [there, text]] = await timed(() => {
    const loaded = library.open(bytes);
    return [loaded, loaded.text()] as const;
  });
  for (const replica of [here, there]) replica.dispose();
  const synced = (await library.sync?.(bytes)) ?? { clientMs: load, text };
  check(text === paste.repeat(100 * share) && synced.text === text);
  return { load, sync: synced.clientMs };
};

/** Each with the share of it that Automerge does. */
const JOURNEYS: [Journey, number][] = [[keystrokes, 0.02], [cards, 0.1], [largeText, 0.01]];

/** The best of some rounds, in which the libraries take turns. */
export async function travel(trace: Patch[]): Promise<Figures> {
  const figures: Figures = {};
  for (const [journey, ofAutomerge] of JOURNEYS) {
    for (let round = 0; round < ROUNDS; round++) {
      for (const [name, library] of Object.entries(LIBRARIES) as [Name, Library][]) {
        const share = name === "automerge" ? ofAutomerge : undefined;
        for (const [row, value] of Object.entries(await journey(library, share ?? 1, trace))) {
          figures[row] = { ...figures[row], [name]: { value: Math.min(value, figures[row]?.[name]?.value ?? Infinity), share } };
        }
      }
    }
  }
  return figures;
}
