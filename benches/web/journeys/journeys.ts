// The journeys that run both in Node and in a page. Each checks the result of all that it times.
import { jumpingClock } from "./clock.ts";
import {
  applied,
  cardsOf,
  check,
  checkCards,
  checkShapes,
  part,
  pastesOf,
  type Patch,
  shapesOf,
  timed,
} from "./data.ts";
import { LIBRARIES, type Library, type Name, type Replica } from "./libraries.ts";

/** Milliseconds or bytes. `share` is the part of the work that was done, if the whole would take minutes. */
export type Figure = { value: number; share?: number };
/** By row and library. A library that was not measured has no entry. */
export type Figures = Record<string, Record<string, Figure>>;
/** Who is measured, how often, and on which share of the work. */
export type Plan = { names: Name[]; rounds: number; share: number };

type Rows = Record<string, number>;
type Journey = (library: Library, share: number, trace: Patch[]) => Promise<Rows>;

/** How much Automerge does of each journey. */
export const SHARES = { keys: 0.02, cards: 0.1, text: 0.01 };
export const [FIRST_KEYS, PACED_KEYS, PAUSE_MS] = [1_000, 3_000, 150];
export const [FRAMES, MOVED] = [60, 200];
const NOTES = 1_000;
const EDITS_SINCE_VERSION = 10;

/** The time and the bytes of one edit, whose delta a second replica merges. */
async function typed(library: Library, patches: Patch[], codec?: Library["codec"]) {
  const here = library.open();
  const there = library.open(here.encode());
  const [sender, receiver] = [codec?.(), codec?.()];
  let bytes = 0;
  here.onDelta((delta) => {
    const message = sender?.pack(delta) ?? delta;
    bytes += message.length;
    there.merge(receiver?.unpack(message) ?? message);
  });
  const [ms] = await timed(async () => {
    for (const patch of patches) await Promise.resolve(here.splice(...patch));
  });
  check(there.text() === applied(patches));
  for (const replica of [here, there]) await replica.dispose();
  return { ms: ms / patches.length, bytes: bytes / patches.length };
}

const keystrokes: Journey = async (library, share, trace) => {
  const patches = trace.slice(0, part(trace.length, share));
  const bare = await typed(library, patches);
  const packed = library.codec ? await typed(library, patches, library.codec) : bare;
  return { keystroke: bare.ms, bytes: bare.bytes, "packed keystroke": packed.ms, "packed bytes": packed.bytes };
};

/** For a page or a process in which the library has not run yet. */
export const firstKeys = async (name: Name, patches: Patch[]) => (await typed(LIBRARIES[name], patches)).ms;

/** The end of the trace, typed with pauses into one of two stored and linked replicas. The other one has a listener. */
const pacedKeystrokes: Journey = async (library, share, trace) => {
  const all = trace.slice(0, part(trace.length, share));
  const [first, patches] = [library.open(), all.slice(-part(PACED_KEYS, share))];
  for (const patch of all.slice(0, -patches.length)) first.splice(...patch);
  using clock = jumpingClock();
  async function pause(deliver: () => void): Promise<void> {
    for (let third = 0; third < 3; third++) await clock.pass(PAUSE_MS / 3).then(deliver);
  }
  async function msPerKey(type: (patch: Patch) => void, deliver: () => void): Promise<number> {
    for (let turn = 0; turn < 20; turn++) await pause(deliver);
    globalThis.gc?.();
    const start = clock.steady();
    for (const patch of patches) {
      type(patch);
      await pause(deliver);
    }
    const ms = clock.steady() - start;
    for (let turn = 0; turn < 20; turn++) await pause(deliver);
    return ms / patches.length;
  }
  // No replica has a timer on this clock yet.
  const idle = () => {};
  const harness = await msPerKey(idle, idle);
  const [here, there] = [await library.stored(first.encode()), await library.stored(first.encode())];
  let heard = 0;
  there.watch(() => heard++);
  const paced = await msPerKey((patch) => here.splice(...patch), library.link(here, there));
  check(there.text() === applied(all) && heard >= patches.length / 2);
  for (const replica of [first, here, there]) await replica.dispose();
  return { paced, harness };
};

const cards: Journey = async (library, share) => {
  const all = cardsOf(share);
  /** Each way fills a replica of its own. Nothing comes back if the library lacks that way. */
  async function filled(way: "fill" | "setCards", isStored: boolean): Promise<number | undefined> {
    const replica = isStored ? await library.stored() : library.open();
    const fill = replica[way];
    if (!fill) return void (await replica.dispose());
    let heard = 0;
    if (isStored) replica.watch(() => heard++);
    const [ms] = await timed(() => (fill(all), isStored && replica.flush?.()));
    check(heard > 0 || !isStored);
    checkCards(replica.cards(), all);
    await replica.dispose();
    return ms;
  }
  const rows: Rows = {};
  for (const [row, isStored] of [
    ["fill", false],
    ["stored fill", true],
  ] as const) {
    rows[row] = (await filled("fill", isStored))!;
    rows[`${row} at once`] = (await filled("setCards", isStored)) ?? rows[row];
  }
  const here = library.open();
  (here.setCards ?? here.fill)(all);
  const bytes = here.encode();
  await here.dispose();
  const [read, [there, shown]] = await timed(() => {
    const loaded = library.open(bytes);
    return [loaded, loaded.cards()] as const;
  });
  checkCards(shown, all);
  await there.dispose();
  return { ...rows, read };
};

/** Fills a board, drags some of its shapes, and takes the drag back. */
async function editBoard(library: Library, share: number, readsChanges: boolean): Promise<Rows> {
  const board = library.board?.();
  if (!board) return {};
  const [all, count] = [shapesOf(share), part(MOVED, share)];
  let heard = 0;
  board.watch((read) => (heard += readsChanges ? read() : 1));
  /** The listener must have run before the clock stops. */
  async function told(edit: () => void): Promise<void> {
    const before = heard;
    await Promise.resolve(edit());
    check(heard > before);
  }
  const [nested] = await timed(() => told(() => board.fill(all)));
  checkShapes(board.shapes(), all);
  board.beginStep();
  const [drag, undo] = await timed(async () => {
    for (let frame = 1; frame <= FRAMES; frame++) {
      await told(() => board.move(count, frame));
      check(board.xOf(count - 1) === frame);
    }
    const start = performance.now();
    await told(board.undo);
    return performance.now() - start;
  });
  checkShapes(board.shapes(), all);
  // This shows what the frames had written.
  board.redo();
  checkShapes(
    board.shapes(),
    all.map((shape, at) => (at < count ? { ...shape, x: FRAMES, y: FRAMES } : shape)),
  );
  board.dispose();
  return readsChanges ? { "nested read": nested, "drag read": drag } : { nested, drag, undo };
}

const shapes: Journey = (library, share) => editBoard(library, share, false);
const shapesRead: Journey = (library, share) => editBoard(library, share, true);

/** A client that begins with an empty document gets the text of a server. Only the client is timed. */
async function synced(library: Library, empty: Uint8Array, server: Replica): Promise<[ms: number, text: string]> {
  const [far, length] = [server.connect(), server.textLength()];
  const [opening, [client, near]] = await timed(() => {
    const opened = library.open(empty);
    return [opened, opened.connect()] as const;
  });
  let [ms, text] = [opening, ""];
  for (const end = performance.now() + 60_000; !text;) {
    if (performance.now() > end) throw new Error("the client did not get the text in a minute");
    for (const message of near.sent.splice(0)) far.receive(message);
    await new Promise((resolve) => setTimeout(resolve));
    const start = performance.now();
    for (const message of far.sent.splice(0)) near.receive(message);
    // What the messages have put off to a microtask counts, too.
    await Promise.resolve();
    if (client.textLength() === length) text = client.text();
    ms += performance.now() - start;
  }
  await client.dispose();
  return [ms, text];
}

const largeText: Journey = async (library, share) => {
  const pastes = pastesOf(share);
  const whole = pastes[0][2].repeat(pastes.length);
  const here = library.open();
  // Replicas of Automerge share their fields only if they begin with the same change.
  const empty = here.encode();
  for (const patch of pastes) here.splice(...patch);
  const bytes = here.encode();
  await here.dispose();
  const [load, [there, text]] = await timed(() => {
    const loaded = library.open(bytes);
    return [loaded, loaded.text()] as const;
  });
  const [sync, arrived] = await synced(library, empty, there);
  await there.dispose();
  check(text === whole && arrived === whole);
  return { load, sync };
};

/** Makes many small documents, and loads them again. The figures are for one document. */
const notes: Journey = async (library, share) => {
  const titles = Array.from({ length: part(NOTES, share) }, (_, nth) => `Note ${nth}`);
  const [created, made] = await timed(() =>
    titles.map((title) => {
      const note = library.open();
      note.splice(0, 0, "Buy green tea");
      note.setValue(title);
      return note;
    }),
  );
  const saved = made.map((note) => note.encode());
  for (const note of made) await note.dispose();

  const [loaded, shown] = await timed(() =>
    saved.map((bytes) => {
      const note = library.open(bytes);
      return { note, text: note.text(), title: note.value() };
    }),
  );
  check(shown.every(({ text, title }, nth) => text === "Buy green tea" && String(title) === titles[nth]));
  for (const { note } of shown) await note.dispose();
  return { "new note": created / titles.length, "loaded note": loaded / titles.length };
};

/** Loads the cards and reads their titles. Then it clears the list while a listener watches, and takes that back. */
const cleared: Journey = async (library, share): Promise<Rows> => {
  const all = cardsOf(share);
  const source = library.open();
  if (source.undoable) source.fill(all);
  const replica = library.open(source.encode());
  await source.dispose();

  const rows: Rows = {};
  if (replica.titles && replica.undoable) {
    const [iterate, titles] = await timed(replica.titles);
    rows.iterate = iterate;
    check(titles.length === all.length && titles.every((title, nth) => title === all[nth].title));

    const history = replica.undoable();
    replica.watch(() => {});
    [rows.clear] = await timed(history.clear);
    check(replica.cards().length === 0);
    [rows["undo clear"]] = await timed(history.undo);
    checkCards(replica.cards(), all);
  }
  await replica.dispose();
  return rows;
};

/** Saves a version of the cards, and edits a few. Then it saves again, compares and restores. */
const versions: Journey = async (library, share): Promise<Rows> => {
  const all = cardsOf(share);
  const replica = library.open();
  const rows: Rows = {};
  if (replica.version) {
    replica.fill(all);
    const version = await replica.version();
    for (let nth = 0; nth < EDITS_SINCE_VERSION; nth++) {
      version.setTitle(Math.floor((nth * all.length) / EDITS_SINCE_VERSION), "changed");
    }
    for (const call of ["save", "diff", "restore"] as const) [rows[`version ${call}`]] = await timed(version[call]);
    checkCards(replica.cards(), all);
  }
  await replica.dispose();
  return rows;
};

export const JOURNEYS: Record<string, [Journey, ofAutomerge: number]> = {
  keys: [keystrokes, SHARES.keys],
  paced: [pacedKeystrokes, SHARES.keys],
  cards: [cards, SHARES.cards],
  shapes: [shapes, 1],
  shapesRead: [shapesRead, 1],
  text: [largeText, SHARES.text],
  notes: [notes, SHARES.cards],
  cleared: [cleared, 1],
  versions: [versions, 1],
};

/** The best of some rounds, in which the libraries take turns. */
export async function best(
  measure: (name: Name, share: number) => Promise<Rows>,
  ofAutomerge: number,
  plan: Plan,
): Promise<Figures> {
  const figures: Figures = {};
  for (let round = 0; round < plan.rounds; round++) {
    for (const name of plan.names) {
      const share = name === "automerge" && ofAutomerge < 1 ? ofAutomerge : undefined;
      for (const [row, value] of Object.entries(await measure(name, plan.share * (share ?? 1)))) {
        figures[row] ??= {};
        figures[row][name] = { value: Math.min(value, figures[row][name]?.value ?? Infinity), share };
      }
    }
  }
  return figures;
}

export async function travel(journey: string, plan: Plan, trace: Patch[]): Promise<Figures> {
  const [run, ofAutomerge] = JOURNEYS[journey];
  const figures = await best((name, share) => run(LIBRARIES[name], share, trace), ofAutomerge, plan);
  if (figures.harness) {
    // All libraries lose the same time, from the runs that did all keys: the others are too short for the clock of a page.
    const value = Math.min(...Object.values(figures.harness).flatMap(({ value, share }) => (share ? [] : value)));
    for (const figure of Object.values(figures.paced)) figure.value -= value;
    figures.harness = { all: { value } };
  }
  return figures;
}
