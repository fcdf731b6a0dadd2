import { useField } from "crdt-wasm/react";
import { useDeferredValue, useEffect, useMemo, useState } from "react";

import type { PageDoc } from "../data/schema";
import { Pending } from "../ui/Pending";
import { PastBoard } from "./PastBoard";
import { authoredIn, PastText, textOf } from "./PastText";
import { type PageVersions, readVersion, type View } from "./versions";

/** What a version is compared with. */
const BASES = { earlier: "Since the version before", present: "What a restore would change" };
export type Basis = keyof typeof BASES;

function contentOf({ root: { body, board, threads } }: View | PageDoc) {
  const comments = threads.ids().flatMap((thread) => threads.get(thread).messages.ids().map((message) => `${thread} ${message}`));
  return { text: textOf(body), columns: board.snapshot().root, comments: new Set(comments) };
}

async function load(versions: PageVersions, id: number, earlier: number | undefined) {
  const before = await readVersion(versions, earlier, contentOf);
  const chosen = await readVersion(versions, id, (view) => ({ ...contentOf(view), passages: authoredIn(view.root.body) }));
  return { before, chosen };
}

interface Props {
  doc: PageDoc;
  versions: PageVersions;
  id: number;
  earlier?: number;
  isBoard: boolean;
  basis: Basis;
  onBasis: (basis: Basis) => void;
}

/** One version, with how it differs from the one before it, or from the present. */
export function Past({ doc, versions, id, earlier, isBoard, basis, onBasis }: Props) {
  const [loaded, setLoaded] = useState<Awaited<ReturnType<typeof load>>>();
  const [error, setError] = useState<unknown>();
  useEffect(() => void load(versions, id, earlier).then(setLoaded, setError), [versions, id, earlier]);
  // Others may edit while the history is open, and a restore would undo that, too.
  const present = useDeferredValue(useField(doc, (snapshot) => basis === "present" && snapshot));

  const content = useMemo(() => {
    if (!loaded) return undefined;
    const { chosen } = loaded;
    const before = present ? contentOf(doc) : loaded.before;
    const lost = present ? [...before.comments].filter((comment) => !chosen.comments.has(comment)).length : 0;
    const unchanged = present ? "The text is as it is now." : "The text is as in the version before.";
    return (
      <>
        {lost > 0 && <p className="notice">A restore deletes {lost === 1 ? "1 comment" : `${lost} comments`}.</p>}
        {isBoard ? <PastBoard before={before.columns} after={chosen.columns} /> : <PastText before={before.text} doc={chosen.text} passages={chosen.passages} unchanged={unchanged} />}
      </>
    );
  }, [doc, loaded, present, isBoard]);

  return (
    <section className="past" aria-label="The chosen version" tabIndex={0}>
      <div className="bases">
        {(Object.keys(BASES) as Basis[]).map((name) => <button key={name} aria-pressed={name === basis} onClick={() => onBasis(name)}>{BASES[name]}</button>)}
      </div>
      {content ?? <Pending error={error} />}
    </section>
  );
}
