import { getSchema } from "@tiptap/core";
import type { Node } from "@tiptap/pm/model";
import { EditorState } from "@tiptap/pm/state";
import { Decoration, DecorationSet, EditorView } from "@tiptap/pm/view";
import type { RichTextField } from "crdt-wasm";
import { type Difference, differencesOf, nodeOf, positionsOf } from "crdt-wasm/prosemirror-rich";
import { authorsOf } from "crdt-wasm/versions";
import { useMemo, useState } from "react";

import { CONTENT } from "../editor/extensions";
import { colorOf } from "../ui/Avatar";

const schema = getSchema(CONTENT);
const LENSES = ["Changes", "Authors", "Plain"] as const;
const tintOf = (author: string) => `${colorOf(author)}33`;

export const textOf = (body: RichTextField) => nodeOf(body, schema);

export function authoredIn(body: RichTextField) {
  const positionOf = positionsOf(body, schema);
  return authorsOf(body).flatMap(({ start, end, author }) => {
    const [from, to] = [positionOf(start), positionOf(end)];
    return author && from !== undefined && to !== undefined ? { from, to, author } : [];
  });
}

interface Props {
  before: Node;
  doc: Node;
  passages: ReturnType<typeof authoredIn>;
  /** What to say if the two texts are the same. */
  unchanged: string;
}

export function PastText({ before, doc, passages, unchanged }: Props) {
  const differences = useMemo(() => differencesOf(before, doc), [before, doc]);
  const [lens, setLens] = useState<(typeof LENSES)[number]>("Changes");
  const decorate = {
    Changes: () => differences.map(decorationOf),
    Authors: () => passages.map(({ from, to, author }) => Decoration.inline(from, to, { title: author, style: `background: ${tintOf(author)}` })),
    Plain: () => [],
  };
  const show = (element: HTMLDivElement) => {
    const decorations = DecorationSet.create(doc, decorate[lens]());
    const view = new EditorView(element, { state: EditorState.create({ doc }), editable: () => false, decorations: () => decorations });
    for (const box of element.querySelectorAll("input")) Object.assign(box, { disabled: true, ariaLabel: "Done" });
    return () => view.destroy();
  };
  const authors = [...new Set(passages.map(({ author }) => author))];
  const legend = differences.length > 0 ? <><ins>added</ins><del>removed</del><mark>formatted</mark></> : unchanged;
  return (
    <>
      <div className="lenses">
        {LENSES.map((name) => <button key={name} aria-pressed={name === lens} onClick={() => setLens(name)}>{name}</button>)}
        <p className="legend">
          {lens === "Changes" && legend}
          {lens === "Authors" && authors.map((author) => <span key={author} style={{ background: tintOf(author) }}>{author}</span>)}
        </p>
      </div>
      <div ref={show} />
    </>
  );
}

function decorationOf({ kind, from, to, text }: Difference): Decoration {
  if (kind !== "removed") return Decoration.inline(from, to, { nodeName: kind === "added" ? "ins" : "mark" });
  return Decoration.widget(from, Object.assign(document.createElement("del"), { textContent: text }), { side: -1, marks: [] });
}
