// The clipboard holds only what an editor shows. So a cut node would lose the attributes that are hidden for safety.
import type { Slice } from "prosemirror-model";
import type { EditorProps } from "prosemirror-view";
import { hadHiddenAttrs } from "./tokens.js";

/** Returns true if a copied slice has a node that was cut from the document while it had hidden attributes. */
function hasCutHiddenAttrs({ content }: Slice): boolean {
  let isFound = false;
  content.descendants((node) => !(isFound ||= hadHiddenAttrs(node)));
  return isFound;
}

/** Props that paste the very nodes that were cut, if they have hidden attributes and the clipboard still holds their HTML. */
export function clipboardProps(): EditorProps {
  let copied: Slice | undefined;
  let pasted: Slice | undefined;
  return {
    transformCopied: (slice) => (copied = slice),
    transformPastedHTML(html, view) {
      const cut = copied && hasCutHiddenAttrs(copied) ? copied : undefined;
      // Older versions of ProseMirror lack this method. Browsers put tags of their own around the HTML.
      const written = cut && (view.serializeForClipboard?.(cut).dom as { innerHTML: string } | undefined);
      pasted = written && html.includes(written.innerHTML) ? cut : undefined;
      return html;
    },
    transformPasted(parsed) {
      const slice = pasted ?? parsed;
      pasted = undefined;
      return slice;
    },
  };
}
