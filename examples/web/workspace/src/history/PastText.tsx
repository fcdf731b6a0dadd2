import { getSchema } from "@tiptap/core";
import { EditorState } from "@tiptap/pm/state";
import { Decoration, DecorationSet, EditorView } from "@tiptap/pm/view";
import { type Difference, differencesOf, nodeOf, positionsOf } from "crdt-wasm/prosemirror-rich";
import { authorsOf } from "crdt-wasm/versions";
import { useState } from "react";

import { CONTENT } from "../editor/extensions";
import { colorOf } from "../ui/Avatar";
import type { View } from "./versions";

const schema = getSchema(CONTENT);
const LENSES = ["Changes", "Authors", "Plain"] as const;
const tintOf = (author: string) => `${colorOf(author)}33`;

export function readText(before: View, after: View) {
  const { body } = after.root;
  const doc = nodeOf(body, schema);
  const positionOf = positionsOf(body, schema);
  const passages = authorsOf(body).flatMap(({ start, end, author }) => {
    const [from, to] = [positionOf(start), positionOf(end)];
    return author && from !== undefined && to !== undefined ? { from, to, author } : [];
  });
  return { doc, passages, differences: differencesOf(nodeOf(before.root.body, schema), doc) };
}

export function PastText({ doc, passages, differences }: ReturnType<typeof readText>) {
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
  const legend = differences.length > 0 ? <><ins>added</ins><del>removed</del><mark>formatted</mark></> : "The text is as in the version before.";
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
