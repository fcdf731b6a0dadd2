// The binding for ProseMirror with as much of a view as it uses.
import { createDoc, t } from "crdt-wasm";
import { blocksOf, richCollab } from "crdt-wasm/prosemirror-rich";
import { EditorState } from "prosemirror-state";

/** A replica with a chosen id, which may be that of its source. */
export function replica(id, source) {
  const doc = createDoc({ schema: { body: t.richText() }, documentId: "rich", initial: source?.encode() });
  // The last byte stays zero, as an id of ones writes as a seed does.
  doc.inside.machine.adopt(new Uint8Array(16).fill(id, 0, 15), 1);
  return doc;
}

/** A replica whose first block is on the first line, as after a seed. That is the harder case for editors. */
export function holding(id, node) {
  const doc = replica(id);
  doc.root.body.insert(0, "\u0001");
  doc.root.body.assign(blocksOf(node));
  return doc;
}

export async function editor(doc, schema, others = [], bind = richCollab) {
  const plugin = bind(doc.root.body);
  const view = {
    doc,
    dom: new EventTarget(),
    state: EditorState.create({ schema, plugins: [...others, plugin] }),
    someProp: (name, use) => others.forEach(({ props }) => props[name] && use(props[name])),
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

/** Plays `count` random histories, or a third of them in a short run. RICH_SEEDS=1000 plays more, and RICH_SEEDS=17-17 one. */
export async function eachSeed(count, play) {
  const [last, first = 1] = `${process.env.RICH_SEEDS || (process.env.SHORT ? Math.ceil(count / 3) : count)}`.split("-").map(Number).reverse();
  for (let seed = first; seed <= last; seed++) {
    try {
      await play(seed);
    } catch (error) {
      throw new Error(`seed ${seed}: ${error.stack}`, { cause: error });
    }
  }
}
