// Hard pairs of concurrent edits in ProseMirror. This project chose them, and their right results. The benchmark uses them, too.
import { joinBackward, setBlockType, splitBlock, wrapIn } from "prosemirror-commands";
import { Schema } from "prosemirror-model";
import { schema as basic } from "prosemirror-schema-basic";
import { addListNodes, sinkListItem, splitListItem, wrapInList } from "prosemirror-schema-list";
import { TextSelection } from "prosemirror-state";
import { addColumnAfter, addRowAfter, deleteColumn, deleteRow, tableNodes } from "prosemirror-tables";

export const schema = new Schema({
  nodes: addListNodes(basic.spec.nodes, "paragraph block*", "block").append(tableNodes({ tableGroup: "block", cellContent: "block+" })),
  marks: basic.spec.marks.addToEnd("comment", { attrs: { id: {} }, excludes: "", inclusive: false, toDOM: () => ["mark", 0] }),
});

const maker = (type) => (...content) => schema.node(type, null, content.map((c) => (typeof c === "string" ? schema.text(c) : c)));
const [doc, p, quote] = ["doc", "paragraph", "blockquote"].map(maker);
const ul = (...items) => maker("bullet_list")(...items.map((text) => maker("list_item")(p(text))));
const table = (...rows) => maker("table")(...rows.map((row) => maker("table_row")(...[...row].map((text) => maker("table_cell")(p(text))))));

const SHORT = { paragraph: "p", heading: "h", blockquote: "q", bullet_list: "ul", ordered_list: "ol", list_item: "li", code_block: "pre" };
export function show(node) {
  if (node.isText) return node.marks.length ? `<${node.marks.map((m) => m.type.name + (m.attrs.id ?? "")).sort()}:${node.text}>` : node.text;
  if (node.type.name === "table_row") return `[${node.children.map((cell) => cell.textContent || "_").join(" ")}]`;
  const inner = node.children.map(show).join("");
  return ["doc", "table"].includes(node.type.name) ? inner : `${SHORT[node.type.name] ?? node.type.name}(${inner})`;
}

// An edit is a list of editor commands.
const step = (change) => (state, dispatch) => dispatch(change(state.tr, state.selection, state.schema));
const select = (text, from = 0, to = text.length) =>
  step((tr) => {
    let at;
    tr.doc.descendants((n, pos) => void (n.isTextblock && n.textContent.includes(text) && (at ??= pos + 1 + n.textContent.indexOf(text))));
    return tr.setSelection(TextSelection.create(tr.doc, at + from, at + to));
  });
const [before, after] = [(text) => select(text, 0, 0), (text) => select(text, text.length)];
const using = (command, type) => (state, dispatch) => command(state.schema.nodes[type])(state, dispatch);
const keys = (text) => step((tr) => tr.insertText(text));
const type = (behind, text = "X") => [after(behind), keys(text)];
const mark = (text, name, attrs) => [select(text), step((tr, { from, to }, { marks }) => tr.addMark(from, to, marks[name].create(attrs)))];
const unmark = (text) => [select(text), step((tr, { from, to }) => tr.removeMark(from, to))];
const erase = (text) => [select(text), step((tr) => tr.deleteSelection())];
const removeBlock = (text) => [before(text), step((tr, { $from }) => tr.delete($from.before(), $from.after()))];
const split = (text) => [before(text), splitBlock];
const join = [before("end"), joinBackward];
const heading = [before("one"), using(setBlockType, "heading")];
const list = [before("one"), using(wrapInList, "bullet_list")];
const indent = (text) => [before(text), using(sinkListItem, "list_item")];
const append = (...lines) => [after("six"), ...lines.flatMap((line) => [splitBlock, keys(line)])];
const number = [step((tr, _, { nodes }) => tr.setNodeMarkup(0, nodes.ordered_list))];
const drag = [step((tr) => tr.insert(tr.doc.content.size, tr.doc.firstChild).delete(0, tr.doc.firstChild.nodeSize))];

const [line, two] = [doc(p("one two six")), doc(p("one two six"), p("end"))];
const [items, cells] = [doc(ul("a", "b", "c")), doc(table("ab", "cd"))];
const bold = doc(p(schema.text("one two six", [schema.mark("strong")])));

// Name, document, two edits, and the right results.
export const PAIRS = [
  ["split ∥ type in second half", line, split("two"), type("tw"), "p(one )p(twXo six)"],
  ["split ∥ split", line, split("two"), split("six"), "p(one )p(two )p(six)"],
  ["split ∥ delete in second half", line, split("two"), erase(" six"), "p(one )p(two)"],
  ["split ∥ bold", line, split("two"), mark("six", "strong"), "p(one )p(two <strong:six>)"],
  ["join ∥ type", two, join, type("en"), "p(one two sixenXd)"],
  ["join ∥ join", two, join, join, "p(one two sixend)"],
  ["heading ∥ type", two, heading, type("tw"), "h(one twXo six)p(end)"],
  ["wrap in list ∥ type", two, list, type("tw"), "ul(li(p(one twXo six)))p(end)"],
  ["wrap in list ∥ heading", line, list, heading, "ul(li(p(one two six)))", "h(one two six)", "ul(li(p()h(one two six)))"],
  ["indent ∥ type", items, indent("b"), type("b"), "ul(li(p(a)ul(li(p(bX))))li(p(c)))"],
  ["indent ∥ indent next", items, indent("b"), indent("c"), "ul(li(p(a)ul(li(p(b))li(p(c)))))", "ul(li(p(a)ul(li(p(b)ul(li(p(c)))))))"],
  ["number list ∥ add item", items, number, [after("b"), using(splitListItem, "list_item"), keys("X")], "ol(li(p(a))li(p(b))li(p(X))li(p(c)))"],
  ["code block ∥ bold", line, [before("one"), using(setBlockType, "code_block")], mark("two", "strong"), "pre(one two six)"],
  ["new paragraph ∥ type at end", two, append("new"), type("six"), "p(one two sixX)p(new)p(end)"],
  ["new last paragraph ∥ type at end", line, append("new"), type("six"), "p(one two sixX)p(new)"],
  ["new paragraph ∥ bold last word", two, append("new"), mark("six", "strong"), "p(one two <strong:six>)p(new)p(end)"],
  ["two paragraphs ∥ two paragraphs", line, append("A", "B"), append("X", "Y"), "p(one two six)p(A)p(B)p(X)p(Y)", "p(one two six)p(X)p(Y)p(A)p(B)"],
  ["empty a quote from both sides", doc(quote(p("a"), p("b")), p("end")), removeBlock("a"), removeBlock("b"), "p(end)", "q(p())p(end)"],
  ["add row ∥ add column", cells, [after("a"), addRowAfter], [after("a"), addColumnAfter], "[a _ b][_ _ _][c _ d]"],
  ["add filled row ∥ add column", cells, addFilledRow(), [after("a"), addColumnAfter], "[a _ b][c _ d][X _ Y]"],
  ["add row ∥ delete column", cells, [after("a"), addRowAfter], [after("a"), deleteColumn], "[b][_][d]"],
  ["add column ∥ type in cell", cells, [after("a"), addColumnAfter], type("d"), "[a _ b][c _ dX]"],
  ["delete row ∥ type in it", cells, [after("c"), deleteRow], type("d"), "[a b][_ X]", "[a b]"],
  ["bold ∥ overlapping bold", line, mark("one two", "strong"), mark("two six", "strong"), "p(<strong:one two six>)"],
  ["bold ∥ overlapping italic", line, mark("one two", "strong"), mark("two six", "em"), "p(<strong:one ><em,strong:two><em: six>)"],
  ["bold ∥ type inside", line, mark("two", "strong"), type("tw"), "p(one <strong:twXo> six)"],
  ["bold ∥ type at its end", line, mark("two", "strong"), type("two"), "p(one <strong:twoX> six)"],
  ["link ∥ type at its end", line, mark("two", "link", { href: "x" }), type("two"), "p(one <link:two>X six)"],
  ["unbold ∥ unbold elsewhere", bold, unmark("one"), unmark("six"), "p(one<strong: two >six)"],
  ["comment ∥ overlapping comment", line, mark("one two", "comment", { id: 1 }), mark("two six", "comment", { id: 2 }), "p(<comment1:one ><comment1,comment2:two><comment2: six>)"],
  ["delete bold text ∥ type in it", bold, erase("one two six"), type("tw"), "p(<strong:X>)"],
  ["delete paragraph ∥ type in it", two, removeBlock("end"), type("en"), "p(one two six)p(X)", "p(one two six)"],
  ["quote ∥ split", line, [before("one"), using(wrapIn, "blockquote")], split("two"), "q(p(one )p(two six))"],
  ["drag paragraph ∥ type in it", two, drag, type("tw"), "p(end)p(one twXo six)"],
];

function addFilledRow() {
  const fromEnd = (text, distance) => step((tr) => tr.insertText(text, tr.doc.content.size - distance));
  return [after("c"), addRowAfter, fromEnd("X", 8), fromEnd("Y", 4)];
}
