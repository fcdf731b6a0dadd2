import { Placeholder } from "@tiptap/extensions";
import { EditorContent, useEditor } from "@tiptap/react";
import type { Presence, Value } from "crdt-wasm";
import { Collaboration } from "crdt-wasm/tiptap";

import type { PageDoc } from "../data/schema";
import { useSession } from "../data/session";
import { colorOf } from "../ui/Avatar";
import { CONTENT } from "./extensions";
import { NewThread } from "./NewThread";
import { Threads } from "./Threads";
import { Toolbar } from "./Toolbar";
import "./editor.css";

export function TextEditor({ doc, presence }: { doc: PageDoc; presence: Presence<Value> }) {
  const { user } = useSession();
  const editor = useEditor(
    {
      extensions: [
        ...CONTENT,
        Placeholder.configure({ placeholder: "Write something…" }),
        Collaboration.configure({ field: doc.root.body, presence, user: { name: user, color: colorOf(user) } }),
      ],
      editorProps: { attributes: { role: "textbox", "aria-label": "Text", "aria-multiline": "true" } },
      // In an effect, so that a render which React throws away makes no editor.
      immediatelyRender: false,
    },
    [doc, presence],
  );
  return editor && (
    <div className="writing">
      <Toolbar editor={editor}><NewThread doc={doc} editor={editor} /></Toolbar>
      <EditorContent editor={editor} />
      <Threads doc={doc} editor={editor} />
    </div>
  );
}
