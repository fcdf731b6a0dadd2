// The binding of rich text for ProseMirror, without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Script } from "node:vm";

import { copyOf } from "crdt-wasm";
import { blocksOf, nodeOf, redo, undo } from "crdt-wasm/prosemirror-rich";
import { blocksOfDelta } from "crdt-wasm/quill";
import { Node, Schema } from "prosemirror-model";
import { Plugin, TextSelection } from "prosemirror-state";
import { cellAround, tableEditing } from "prosemirror-tables";

import { chance } from "./chance.mjs";
import { meet, sleep } from "./help.mjs";
import { author, check, older, schema } from "./rich/author.mjs";
import { eachSeed, editor, holding, replica } from "./rich/editor.mjs";
import { schema as basic, PAIRS, show } from "./rich/pairs.mjs";

/** What comes out instead of the right result. No text is lost in these either. */
const MISSES = {
  "delete bold text ∥ type in it": ["p(X)"],
  "delete paragraph ∥ type in it": ["p(one two sixX)"],
  "quote ∥ split": ["q(p(one ))p(two six)"],
  "drag paragraph ∥ type in it": ["p(X)p(end)p(one two six)"],
};

for (const [name, start, one, other, ...right] of PAIRS) {
  test(name, async () => {
    const base = holding(3, start);
    for (const ids of [[1, 2], [2, 1], [3, 1], [1, 3], [3, 4], [4, 3]]) {
      const views = await Promise.all(ids.map((id) => editor(replica(id, base), basic, [tableEditing()])));
      views.forEach((view, at) => [one, other][at].forEach((command) => assert.notEqual(command(view.state, view.dispatch), false)));
      const typed = views.flatMap((view) => view.state.doc.textContent.match(/[A-Z]/g) ?? []);
      meet(views[0].doc, views[1].doc);
      await undefined;
      const [a, b] = views.map((view) => show(view.state.doc));
      assert.ok(a === b && (MISSES[name] ?? right).includes(a) && typed.every((letter) => a.includes(letter)), `${ids}: ${a} and ${b}`);
      assert.deepEqual(views[0].doc.encode(), views[1].doc.encode(), "a merge causes no write");
      for (const { doc } of views) doc.dispose();
    }
  });
}

const letters = (node) => [...node.textContent].filter((letter) => letter >= "\u4e00");

/** Comments may be in any order. */
function spelled(node) {
  const marks = node.marks.map((mark) => JSON.stringify(mark)).sort();
  return node.isText ? [...node.text].map((letter) => letter + marks).join() : `${node.type.name}${JSON.stringify(node.attrs)}${marks}(${node.children.map(spelled)})`;
}

const same = (one, other, why) => spelled(one) === spelled(other) || assert.fail(`${why}\n${one}\n${other}`);

/** What a replica shows that has read nothing yet. */
function afresh(doc) {
  const copy = replica(8, doc);
  const node = nodeOf(copy.root.body, schema);
  assert.deepEqual(doc.root.body.snapshot(), copy.root.body.snapshot());
  copy.dispose();
  return node;
}

const random = (title, play) => test(title, () => eachSeed(10, (seed) => play(author(seed))));

function apply(view, { name, tr }) {
  view.dispatch(tr);
  same(nodeOf(view.doc.root.body, schema), tr.doc, `${name} reads differently, after\n${tr.before}`);
}

random("any document can replace any other, by assign and in the editor", async ({ write, edit }) => {
  const view = await editor(replica(1), schema);
  for (let round = 0; round < 4; round++) {
    const next = round % 2 ? edit(view.state.doc).tr.doc : write();
    view.doc.root.body.assign(blocksOf(next));
    same(view.state.doc, next, "assign");
    const other = round % 2 ? write() : edit(next).tr.doc;
    apply(view, { name: "setContent", tr: view.state.tr.replaceWith(0, next.content.size, other.content) });
  }
});

random("two concurrent edits lose no text, and double none unless they cross cells", async ({ write, edit, int }) => {
  const start = write();
  const base = holding(2, start);
  const views = await Promise.all([2, 1 + 2 * int(2)].map((id) => editor(replica(id, base), schema)));
  const edits = views.map((view) => edit(view.state.doc));
  edits.forEach((made, at) => apply(views[at], made));
  meet(views[0].doc, views[1].doc);
  same(views[0].state.doc, views[1].state.doc, "editors differ");
  const [was, got, ...sides] = [start, views[0].state.doc, ...edits.map(({ tr }) => tr.doc)].map(letters);
  const wanted = [...new Set(sides.flat())].filter((letter) => !was.includes(letter) || sides.every((side) => side.includes(letter)));
  assert.deepEqual(wanted.filter((letter) => !got.includes(letter)), []);
  const copies = ({ name, selection }) => name === "mergeCells" || cellAround(selection.$from)?.pos !== cellAround(selection.$to)?.pos;
  assert.ok(got.length === wanted.length || edits.some(copies), edits.map(({ name }) => name).join());
});

random("three editors that edit, undo and merge show valid documents, and each edit as it was made", async ({ write, edit, int, pick }) => {
  const base = holding(9, write());
  const views = await Promise.all([1, 2, 3].map((id) => editor(replica(id, base), schema)));
  for (let round = 0; round < 20; round++) {
    const view = pick(views);
    if (int(2)) view.doc.merge(pick(views).doc.encode());
    if (!int(8)) pick([undo, redo])(view.state, view.dispatch);
    check(view.state.doc);
    same(view.state.doc, afresh(view.doc), "a new editor differs");
    apply(view, edit(view.state.doc));
  }
});

random("lines that are gone change no edit, by an editor or by assign", async ({ write, edit, int }) => {
  const view = await editor(holding(1, write()), schema);
  const { body } = view.doc.root;
  for (let round = 0; round < 12; round++) {
    const starts = Array.from(`\n${body}`.matchAll(/\n/g), ({ index }) => index);
    for (const start of starts.reverse().filter(() => !int(3))) {
      if (start > 0) body.insert(start - 1, "\n");
      body.setBlock(start, { "^gone": true });
    }
    const made = edit(view.state.doc);
    if (round % 3) apply(view, made);
    else body.assign(blocksOf(made.tr.doc));
    same(view.state.doc, made.tr.doc, `${made.name} in round ${round} after\n${made.tr.before}`);
    same(afresh(view.doc), made.tr.doc, "a new editor differs");
  }
});

random("an edit of others maps each letter that stays to itself", async ({ write, edit }) => {
  const base = holding(9, write());
  const [here, there] = await Promise.all([1, 2].map((id) => editor(replica(id, base), schema)));
  for (let round = 0; round < 30; round++) {
    const [before, made] = [here.state.doc, edit(there.state.doc)];
    apply(there, made);
    here.doc.merge(there.doc.encode());
    if (here.state.doc === before || cellAround(made.selection.$from)?.pos !== cellAround(made.selection.$to)?.pos) continue;
    before.descendants(({ text = "" }, start) => {
      for (let pos = start; pos < start + text.length; pos++) {
        const [theirs, ours] = [made.tr, here.last].map(({ mapping }) => mapping.mapResult(pos));
        // Text that leaves its cell is a copy.
        const isCopy = !cellAround(before.resolve(pos)) !== !cellAround(made.tr.doc.resolve(theirs.pos));
        if (!theirs.deleted && !isCopy) assert.deepEqual([ours.pos, ours.deleted], [theirs.pos, false], `${made.name} at ${pos}: ${here.last.mapping.maps}\n${before}\n${made.tr.doc}`);
      }
    });
  }
});

random("an editor that lags behind for a composition edits what its user saw", async ({ write, edit, caret }) => {
  const base = holding(9, write());
  const [slow, other] = await Promise.all([1, 2].map((id) => editor(replica(id, base), schema)));
  slow.dom.dispatchEvent(new Event("compositionstart"));
  const theirs = [..."ABC"];
  for (const letter of theirs) {
    other.dispatch(other.state.tr.insertText(letter, caret(other.state.doc).from));
    slow.doc.merge(other.doc.encode());
    // A row that is removed takes along all that has arrived in it.
    let made;
    do made = edit(slow.state.doc);
    while (/delete|merge/.test(made.name) || /table/.test(made.selection.content().content));
    slow.dispatch(made.tr);
  }
  const mine = letters(slow.state.doc);
  slow.dom.dispatchEvent(new Event("compositionend"));
  await sleep(2);
  same(slow.state.doc, afresh(slow.doc), "it catches up");
  assert.deepEqual(letters(slow.state.doc), mine);
  assert.deepEqual(slow.state.doc.textContent.match(/[A-C]/g)?.sort(), theirs);
});

random("typing under an older schema leaves what that does not know", async ({ write, caret }) => {
  const start = write();
  const view = await editor(holding(1, start), older);
  view.state.doc.check();
  const { $from } = caret(view.state.doc);
  if (!$from.parent.isTextblock) return;
  view.dispatch(view.state.tr.insertText("x", $from.pos));
  const { body } = view.doc.root;
  body.delete(`${body}`.indexOf("x"), 1);
  same(nodeOf(body, schema), start, "it has changed more");
});

test("an edit of others keeps the positions around it, and no plugin answers it with an edit", async () => {
  const doc = replica(1);
  const { body } = doc.root;
  body.assign("one two\nsix\nten");
  const view = await editor(doc, schema, [new Plugin({ appendTransaction: (_, __, { tr }) => tr.insertText("!", 1) })]);
  for (const change of [() => body.insert(3, "\n"), () => body.delete(3, 1), () => body.mark(0, 12, "bold"), () => body.setBlock(0, { type: "heading" }), () => [14, 7].map((at) => body.insert(at, "\nx"))]) {
    doc.edit(change);
    assert.deepEqual([2, 6, 11].filter((pos) => view.last.mapping.mapResult(pos).deleted), [], `${change}`);
  }
  assert.doesNotMatch(`${body}`, /!/);
});

test("a keystroke makes and compares as many nodes in a long text as in a short one", async (context) => {
  const spies = ["copy", "sameMarkup", "child"].map((name) => context.mock.method(Node.prototype, name).mock);
  const count = async (paragraphs) => {
    const base = replica(9);
    base.root.body.assign("words\n".repeat(paragraphs));
    const [here, there] = await Promise.all([1, 2].map((id) => editor(replica(id, base), schema)));
    const keys = [(tr) => tr.insertText("x", 38), (tr) => tr.split(38), (tr) => tr.join(39)];
    const take = () => spies.map((spy) => [spy.callCount(), spy.resetCalls()][0]);
    take();
    keys.reduce((tr, key) => key(tr), here.state.tr);
    const withoutBinding = take();
    for (const key of keys) {
      await here.dispatch(key(here.state.tr));
      there.doc.merge(here.doc.deltaSince(there.doc.version()));
    }
    assert.match(there.state.doc.textContent, /woxrds/);
    // To split or join, ProseMirror itself copies the list of blocks. Each of the two editors may have it do that once.
    return take().map((count, at) => Math.max(0, count - 2 * withoutBinding[at]));
  };
  assert.deepEqual(await count(200), await count(20));
});

// It counts nodes. What is done for each character shows only in the counts of `growth.test.mjs`, which has the long blocks.
test("a key takes as many steps in a long list or table as in a short one", async () => {
  const spies = [[Node.prototype, "copy"], [Node.prototype, "sameMarkup"], [Map.prototype, "set"], [WeakMap.prototype, "set"]];
  const [node, many] = [(type, ...content) => schema.node(type, null, content), (length, make) => Array.from({ length }, make)];
  const p = () => node("paragraph", schema.text("some words"));
  const places = {
    list: (count) => node("blockquote", node("bulletList", ...many(count, () => node("listItem", p())))),
    table: (count) => node("table", ...many(count, () => node("tableRow", ...many(3, () => node("tableCell", p()))))),
  };
  const count = async (block) => {
    const base = holding(9, node("doc", block));
    const [here, there] = await Promise.all([1, 2].map((id) => editor(replica(id, base), schema)));
    const at = TextSelection.near(here.state.doc.resolve(200)).from;
    const play = async (key) => {
      await here.dispatch(key(here.state.tr));
      there.doc.merge(here.doc.deltaSince(there.doc.version()));
    };
    await play((tr) => tr.insertText("xy", at));
    const calls = spies.map(() => 0);
    const restores = spies.map(([owner, name], nth) => {
      const real = owner[name];
      owner[name] = function (...values) {
        calls[nth]++;
        return real.apply(this, values);
      };
      return () => (owner[name] = real);
    });
    for (const key of [(tr) => tr.insertText("x", at), (tr) => tr.split(at + 1), (tr) => tr.join(at + 2), (tr) => tr.delete(at, at + 1)]) await play(key);
    for (const restore of restores) restore();
    assert.ok(there.state.doc.eq(here.state.doc));
    return calls;
  };
  for (const [name, make] of Object.entries(places)) {
    const [short, long] = [await count(make(50)), await count(make(500))];
    assert.ok(long.every((calls, at) => calls <= short[at] + 20), `${name}: ${short} and ${long}`);
  }
});

test("a large image is stored whole, two of them never mix, and a copy lacks the loser", async () => {
  const base = holding(9, schema.node("doc", null, schema.node("image", { src: "/" })));
  const views = await Promise.all([1, 2].map((id) => editor(replica(id, base), schema)));
  const images = ["A", "€"].map((letter) => `data:image/png;base64,${letter.repeat(600_000)}`);
  views.forEach((view, at) => view.dispatch(view.state.tr.setNodeAttribute(0, "src", images[at])));
  meet(views[0].doc, views[1].doc);
  const { src } = afresh(views[0].doc).firstChild.attrs;
  assert.ok(images.includes(src) && views.every(({ state }) => state.doc.firstChild.attrs.src === src));
  assert.ok((await copyOf(views[0].doc)).length < Buffer.byteLength(src) + 2_000);
  views[0].dispatch(views[0].state.tr.setNodeAttribute(0, "src", "/"));
  assert.ok(views[0].doc.encode().length < 2_000);
});

test("an edit that the text refuses is taken back and reported, and the next one is shared", async (context) => {
  const [view, errors] = [await editor(replica(1), schema), []];
  context.mock.method(globalThis, "queueMicrotask", (f) => Promise.resolve().then(f).catch(({ code }) => errors.push(code)));
  view.dispatch(view.state.tr.insertText("a"));
  const before = view.doc.encode();
  const image = schema.node("image", { src: "x".repeat(17 << 20) });
  const table = (content, colspan) => schema.node("table", null, schema.node("tableRow", null, schema.node("tableCell", { colspan }, content)));
  for (const node of [image, table(image, 1), table(schema.node("paragraph"), 300)]) {
    view.dispatch(view.state.tr.replaceWith(0, 3, node));
    await sleep(1);
    assert.deepEqual([errors.splice(0), `${view.state.doc}`, view.doc.encode()], [["TOO_LARGE"], 'doc(paragraph("a"))', before]);
  }
  view.dispatch(view.state.tr.insertText("b", 2));
  assert.equal(`${view.doc.root.body}`, "\nab");
});

test("setContent keeps the words that stay, and what others type in them", async () => {
  const [mine, theirs] = [replica(1), replica(2)];
  mine.root.body.assign("one two\nsix");
  meet(mine, theirs);
  const view = await editor(mine, schema);
  view.dispatch(view.state.tr.replaceWith(0, view.state.doc.content.size, ["new", "one two", "six ten"].map((text) => schema.node("paragraph", null, schema.text(text)))));
  theirs.root.body.insert("\none tw".length, "X");
  meet(mine, theirs);
  assert.equal(`${mine.root.body}`, "\nnew\none twXo\nsix ten");
});

test("a schema that checks nothing itself gets no script from peers", () => {
  const { body } = replica(1).root;
  const links = ["javascript:a()", "\x01 jav\nascript:a()", ["javascript:a()"], "data:image/svg+xml,<svg/>", ["data:text/html", "x"], "vbscript:a"];
  const content = links.flatMap((href) => [{ text: "x", marks: { link: { href } } }, { embed: { type: "image", src: href } }]);
  const fine = { embed: { type: "image", src: "data:image/png;base64,AA", alt: "JavaScript: a book" }, marks: { link: { href: "mailto:a@b.c" }, "comment:Data: 3, 4": { id: "Data: 3, 4" } } };
  body.assign([{ attrs: { type: "heading", level: "ttp://www.w3.org/1999/xhtml script" }, content: [...content, fine] }]);
  // An SVG runs no script in an image.
  const svg = { embed: { type: "image", src: links[3], $defaults: { alt: null, title: null } }, marks: {} };
  const untitled = (attrs) => ({ ...attrs, $defaults: { title: null } });
  const kept = { embed: untitled(fine.embed), marks: { ...fine.marks, link: untitled(fine.marks.link) } };
  const shown = [{ text: "xxxx", marks: {} }, svg, { text: "xx", marks: {} }, kept];
  assert.deepEqual(blocksOf(nodeOf(body, basic)), [{ attrs: { type: "heading", level: 1 }, content: shown }]);
});

test("an attribute is judged by where the schema puts it", () => {
  const kept = (toDOM, value) => {
    const card = { attrs: { value: { default: null }, other: { default: null } }, toDOM: toDOM && (({ attrs }) => toDOM(attrs.value)) };
    const { body } = replica(1).root;
    body.insertEmbed(0, "card", { value, other: 1 });
    const { attrs } = nodeOf(body, new Schema({ nodes: { doc: { content: "(p | card)+" }, p: { content: "text*" }, text: {}, card } })).firstChild;
    assert.equal(attrs.other, 1);
    return attrs.value === value;
  };
  const values = ["JavaScript: first steps.pdf", "javascript:a()", "JavaScript: new a()", "a()", "yes"];
  const places = [
    [(value) => ["a", { download: value }, value], "yyyyy"],
    [(value) => ["a", { href: value }, value], "nnnyy"],
    [(value) => ["svg", ["a", { "http://www.w3.org/1999/xlink href": value }]], "nnnyy"],
    [(value) => ["div", { "data-value": value }], "ynnyy"],
    [undefined, "ynnyy"],
    [(value) => ["div", { online: value }], "nnnny"],
    [(value) => ["iframe", { srcdoc: value }], "ynnyy"],
    [(value) => ["iframe", { srcdoc: `<p>${value}` }], "nnnnn"],
    [(value) => ["a", { href: "javascript:void(0)", onclick: "return false" }, value], "yyyyy"],
    [(value) => ["a", { href: `javascript:show(${value})` }], "nnnnn"],
  ];
  for (const name of ["10 tips.pdf", "for beginners", "The Good Parts (2008).pdf", "basics.pdf"]) assert.ok(kept(undefined, `JavaScript: ${name}`), name);
  for (const code of ["name in a()", "name i%6e a()", "name i\tn a()", "top.name", "name"]) assert.ok(!kept(undefined, `javascript: ${code}`), code);
  for (const [toDOM, wanted] of places) assert.equal(values.map((value) => (kept(toDOM, value) ? "y" : "n")).join(""), wanted, `${toDOM}`);
});

test("no name of an attribute decides, and a node view gets no script, whatever toDOM does", async () => {
  const values = ["javascript:a()", "JavaScript: first steps.pdf", "javascript:void(0) considered harmful"];
  for (const name of ["title", "alt", "label", "url", "link", "name"]) {
    const kept = async (toDOM, props) => {
      const card = { attrs: { [name]: { default: null } }, toDOM: ({ attrs }) => toDOM(attrs[name]) };
      const cards = () => new Schema({ nodes: { doc: { content: "(p | card)+" }, p: { content: "text*" }, text: {}, card } });
      const doc = replica(1);
      doc.root.body.assign(values.map((value) => ({ content: [{ embed: { type: "card", [name]: value } }] })));
      const view = await editor(doc, cards(), [new Plugin({ props })]);
      assert.deepEqual(view.state.doc.toJSON(), nodeOf(doc.root.body, cards(), props).toJSON());
      return view.state.doc.children.map(({ attrs }, at) => (attrs[name] === values[at] ? "y" : "n")).join("");
    };
    const [asText, asData] = [(value) => ["div", value], (value) => ["div", { "data-value": value }, value]];
    assert.deepEqual([await kept(asText, {}), await kept(asData, {}), await kept(asText, { nodeViews: { card() {} } })], ["yyy", "nyy", "nyy"], name);
  }
});

test("HTML stays under any name, unless it reaches a frame or a node view may copy it to an element", async () => {
  const values = ["plain words", "<script>a()</script>"];
  for (const [name, nested] of ["srcdoc", "innerHTML", "outerHTML", "html"].flatMap((key) => [[key, false], [key, true]])) {
    const [key, wrap] = nested ? ["props", (value) => ({ [name]: value })] : [name, (value) => value];
    const kept = async (toDOM, props = {}) => {
      const card = { attrs: { [key]: { default: null } }, toDOM: ({ attrs }) => toDOM(nested ? attrs.props?.[name] : attrs[name]) };
      const doc = replica(1);
      doc.root.body.assign(values.map((value) => ({ content: [{ embed: { type: "card", [key]: wrap(value) } }] })));
      const view = await editor(doc, new Schema({ nodes: { doc: { content: "(p | card)+" }, p: { content: "text*" }, text: {}, card } }), [new Plugin({ props })]);
      return view.state.doc.children.map(({ attrs }) => (attrs[key] ? "y" : "n")).join("");
    };
    const uses = [(value) => ["pre", `${value}`], (value) => ["div", { "data-value": value }], () => ["div"], (value) => ["iframe", { srcdoc: value }]];
    assert.deepEqual(await Promise.all(uses.map((toDOM) => kept(toDOM))), ["yy", "yy", "yy", "yn"], name);
    assert.equal(await kept(uses[0], { nodeViews: { card() {} } }), name === "html" ? "yy" : "yn", name);
  }
});

test("a script that passes as words does not compile, or is one word", () => {
  const int = chance(1);
  const parts = [..."ab1;,=.({})'`/é", " ", " ", " ", "()", "//", "/*", "*/", "<!--", "\n", "\u2028", "%20", "class a{", "for(a ", "if(a)", "a:", "x=>"];
  parts.push(..."a b async await break case const delete do else extends function get in instanceof let new of set static throw typeof using var void while yield".split(" ").flatMap((word) => [` ${word}`, `${word} `]));
  const { body } = replica(1).root;
  const values = Array.from({ length: 3_000 }, () => `javascript:${Array.from({ length: 1 + int(5) }, () => parts[int(parts.length)]).join("")}`);
  body.assign(values.map((value) => ({ content: [{ embed: { type: "card", value } }] })));
  const nodes = { doc: { content: "(p | card)+" }, p: { content: "text*" }, text: {}, card: { attrs: { value: { default: null } } } };
  const shown = nodeOf(body, new Schema({ nodes })).children.flatMap(({ attrs }) => attrs.value ?? []);
  // A caption that was made inert is a relative URL.
  const kept = shown.filter((value) => new URL(value, "https://a.b").protocol !== "https:");
  for (const value of kept) if (!/^javascript: [\wé.]+$/.test(value)) assert.throws(() => new Script(decodeURIComponent(new URL(value).href.slice(11))), SyntaxError, value);
  assert.ok(kept.length > 100, `${kept.length}`);
});

test("a schema with a title works", async () => {
  const nodes = { doc: { content: "title paragraph+" }, title: { content: "text*" }, paragraph: { content: "text*" }, text: {} };
  const view = await editor(replica(1), new Schema({ nodes }));
  view.dispatch(view.state.tr.insertText("body", 3));
  view.dispatch(view.state.tr.insertText("head", 1));
  assert.equal(`${view.doc.root.body}`, "\nhead\nbody");
});

test("a list from Quill nests no deeper than Quill can", () => {
  const indented = (indent) => blocksOfDelta([{ insert: "\n", attributes: { list: "bullet", indent } }]);
  assert.deepEqual(indented(1e10), indented(8));
});
