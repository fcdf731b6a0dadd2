// The binding for ProseMirror with as much of a view as it uses.
import { createDoc, t } from "crdt-wasm";
import { blocksOf, richCollab } from "crdt-wasm/prosemirror-rich";
import { EditorState } from "prosemirror-state";

/** A replica with a chosen id, which may be that of its source. */
export function replica(id, source) {
  const doc = createDoc({ schema: { body: t.richText() }, documentId: "rich", initial: source?.encode() });
  doc.inside.machine.adopt(new Uint8Array(16).fill(id), 1);
  return doc;
}

export function holding(id, node) {
  const doc = replica(id);
  doc.root.body.assign(blocksOf(node));
  return doc;
}

export async function editor(doc, schema, others = []) {
  const plugin = richCollab(doc.root.body);
  const view = {
    doc,
    dom: new EventTarget(),
    state: EditorState.create({ schema, plugins: [...others, plugin] }),
    dispatch(tr) {
      view.last = tr;
      view.state = view.state.apply(tr);
      binding.update(view);
    },
  };
  const binding = plugin.spec.view(view);
  await undefined;
  return view;
}
