import { CrdtError } from "crdt-wasm";
import { useField } from "crdt-wasm/react";

import type { Pages } from "../data/schema";
import { documentIdOf, useSession } from "../data/session";
import { allNodes, titleOf } from "../data/tree";
import { linkTo } from "../route";
import { useAction } from "../ui/useAction";
import { type OverruledEdit, settle, useOverruled } from "./edits";
import "./overruled.css";

/** The edits of this user that have lost, in all pages. */
export function Overruled({ pages }: { pages: Pages }) {
  const edits = useOverruled();
  if (edits.length === 0) return null;
  return (
    <section className="overruled" aria-label="Overruled edits">
      <p role="alert">
        {edits.length === 1 ? "One of your edits was" : `${edits.length} of your edits were`} overruled
      </p>
      <ul>
        {edits.map((edit) => (
          <Row key={edit.name} edit={edit} pages={pages} />
        ))}
      </ul>
    </section>
  );
}

function Row({ edit, pages }: { edit: OverruledEdit; pages: Pages }) {
  const session = useSession();
  const page = allNodes(useField(pages)).find(
    ({ data }) => documentIdOf(session.settings, data.key) === edit.documentId,
  );
  const { run, isBusy, problem } = useAction();
  const getBack = () =>
    settle(session, edit, "writeAgain").catch((error) => {
      if (!CrdtError.is(error) || error.code !== "OUT_OF_RANGE") throw error;
      throw new Error("Its place is gone, or now lies inside what you moved. The history may still have the place.");
    });
  return (
    <li>
      <p>
        {page && (
          <>
            <a href={linkTo(page.data.key)}>{titleOf(page)}</a>:{" "}
          </>
        )}
        {edit.words}
      </p>
      <button className="primary" disabled={isBusy} onClick={() => run(getBack)}>
        Get it back
      </button>
      <button className="outlined" disabled={isBusy} onClick={() => run(() => settle(session, edit, "dismiss"))}>
        Dismiss
      </button>
      {problem}
    </li>
  );
}
