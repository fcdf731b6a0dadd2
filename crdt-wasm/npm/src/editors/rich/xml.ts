// The XML that y-prosemirror writes, as blocks.
import type { Node, Schema } from "prosemirror-model";
import * as Y from "yjs";
import type { Block } from "../../fields/rich/blocks.js";
import { blocksOf } from "./flatten.js";

/** A `Schema` of ProseMirror. Those who import no XML need not have its types. */
export interface EditorSchema {
  nodeFromJSON(json: unknown): unknown;
}

export function blocksOfXml(xml: Y.XmlFragment, editorSchema: EditorSchema, refusal: (what: string) => Error): Block[] {
  const schema = editorSchema as Schema;
  const known = (kind: "nodes" | "marks", name: string, attrs: object) => {
    const type = schema[kind][name];
    const unknown = type ? Object.keys(attrs).find((key) => !Object.hasOwn(type.spec.attrs ?? {}, key)) : name;
    if (unknown !== undefined) throw refusal(`"${type ? `${name}.` : ""}${unknown}", which the editorSchema lacks`);
    return { type: name, attrs };
  };
  const jsonOf = (child: unknown): unknown => {
    if (child instanceof Y.XmlElement) return { ...known("nodes", child.nodeName, child.getAttributes()), content: child.toArray().flatMap(jsonOf) };
    if (!(child instanceof Y.XmlText)) throw refusal("XML that no editor wrote");
    return child.toDelta().map(({ insert, attributes = {} }: { insert: string; attributes?: Record<string, object> }) => {
      // Marks that may overlap have a hash in their names.
      const marks = Object.entries(attributes).map(([name, attrs]) => known("marks", name.replace(/--[\w+/=]{8}$/, ""), attrs));
      return { type: "text", text: insert, marks };
    });
  };
  const content = xml.toArray().flatMap(jsonOf);
  let doc: Node;
  try {
    doc = schema.nodeFromJSON({ type: schema.topNodeType.name, content });
    if (content.length > 0) doc.check();
  } catch (error) {
    throw refusal(`XML that the editorSchema refuses: ${(error as Error).message}`);
  }
  return blocksOf(doc);
}
