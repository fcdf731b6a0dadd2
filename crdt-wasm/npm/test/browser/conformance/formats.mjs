// Cases for the bindings of rich text, in the form of `cases.mjs`.
import assert from "node:assert/strict";

import { SEED } from "../../chance.mjs";

const only = ["tiptap", "quill"];

export const FORMATS = [
  {
    title: "a list and bold text, made with keys, show in both editors",
    only,
    content: "",
    async play({ run, press, type, holds, firstLine }) {
      await press("-");
      await press("Space");
      await type("a");
      await press("Control+b");
      await type("bc");
      await press("Control+b");
      await type("d");
      await holds(await run(() => (editor.tiptap ? "abcd\n" : "abcd")), firstLine);
      const [stored, html, ops, hasWritten] = await run(async () => {
        theirs.merge(mine.encode());
        const [tiptap, [quill, unbind]] = [rich.openTiptap(form, { field: theirs.root.body }), await rich.openQuill(form, theirs.root.body)];
        const seen = [body.snapshot()[0], tiptap.getHTML(), quill.getContents(0, 5).ops, mine.merge(theirs.encode()).grew];
        tiptap.destroy();
        unbind();
        return seen;
      });
      const content = [{ text: "a", marks: {} }, { text: "bc", marks: { bold: true } }, { text: "d", marks: {} }];
      assert.deepEqual(stored, { attrs: { path: [["bulletList", "first"], ["listItem", "new"]] }, content });
      assert.ok(html.startsWith("<ul><li><p>a<strong>bc</strong>d</p></li></ul>") && !hasWritten, html);
      assert.deepEqual(ops, [{ insert: "a" }, { insert: "bc", attributes: { bold: true } }, { insert: "d" }, { insert: "\n", attributes: { list: "bullet" } }]);
    },
  },
  {
    title: "links and attributes of peers never reach the page as script, and break nothing",
    only,
    content: "",
    async play({ run, select, type, sees }) {
      const html = await run(() => {
        const evil = ["javascript:evil()", " Java\tScript:evil()", ["javascript:evil()"], "data:text/html,evil", { toString: "evil" }];
        const inline = evil.flatMap((href) => [{ text: "x", marks: { link: { href } } }, { embed: { type: "image", src: href } }, { embed: { type: "video", src: href } }]);
        const odd = ["constructor", "__proto__", "scroll", "cursor", "text", "list", "formula", "doc", "tableRow", "table", "color", "indent", "align", "font"];
        theirs.root.body.assign([
          { content: [{ text: "fine", marks: { link: { href: "/fine", onclick: "evil()" } } }] },
          { content: inline },
          { attrs: { type: "heading", level: "ttp://www.w3.org/1999/xhtml script" }, content: "x" },
          { attrs: { type: "codeBlock", language: "a b" }, content: "x" },
          ...odd.map((name) => ({ attrs: { type: name, path: [[name], 1], [name]: [{}] }, content: [{ text: "x", marks: { [name]: 7 } }, { embed: { type: name, value: 7 } }] })),
        ]);
        mine.merge(theirs.encode());
        return form.innerHTML;
      });
      assert.match(html, /href="\/fine"/);
      assert.doesNotMatch(html, /evil|script/i);
      const before = await run(() => `${body}`);
      await select(1);
      await type("!");
      await sees(({ text }) => assert.equal(text.trimEnd(), before.replace("f", "f!")));
    },
  },
  {
    title: "the source of a peer's video brings no markup into the export",
    only: ["quill"],
    content: "",
    async play({ run }) {
      const html = await run(() => {
        body.insertEmbed(0, "video", { src: '/"><img src=x>' });
        return editor.view.getSemanticHTML();
      });
      assert.match(html, /href="\/%22%3E%3Cimg/);
    },
  },
  {
    title: "cursors show in a cell, a tick arrives, and the command undoes only the own edit",
    only: ["tiptap"],
    content: "",
    async play({ run }) {
      const seen = await run(async () => {
        const channel = new MessageChannel();
        const [ada, bo] = [mine, theirs].map((doc, at) => {
          rich.connect(doc, rich.messagePort(channel[`port${at + 1}`]));
          return rich.openTiptap(form, { field: doc.root.body, presence: openPresence(doc), user: { name: ["<i>Ada", "Bo"][at] } });
        });
        const until = async (find) => {
          for (let left = 1_000; !find() && left > 0; left--) await new Promise((resolve) => setTimeout(resolve, 10));
          return find();
        };
        ada.commands.setContent('<table><tr><td>one</td></tr></table><ul data-type="taskList"><li data-type="taskItem">do</li></ul><p></p>');
        ada.view.focus();
        ada.commands.setTextSelection({ from: 5, to: 7 });
        const drawn = [await until(() => bo.view.dom.querySelector("td .crdt-selection")?.textContent), bo.view.dom.querySelector(".crdt-cursor span").textContent];
        bo.view.dom.querySelector("input").click();
        const isTicked = await until(() => ada.view.dom.querySelector("input").checked);
        const could = [bo.can().undo(), bo.chain().focus().undo().run(), bo.can().undo()];
        const isUnticked = await until(() => !ada.view.dom.querySelector("input").checked);
        const text = bo.state.doc.textContent;
        for (const each of [ada, bo]) each.destroy();
        return [drawn, isTicked, could, isUnticked, text];
      });
      assert.deepEqual(seen, [["ne", "<i>Ada"], true, [true, true, false], true, "onedo"]);
    },
  },
  {
    title: "after random formats, embeds and merges, each editor shows what a new one would",
    only: ["quill"],
    content: "one two\nthree",
    async play({ run }) {
      const wrong = await run(async (rounds, seed) => {
        const below = rich.chance(seed);
        const pick = (...all) => all[below(all.length)];
        const [other, unbind] = rich.openQuill(form, theirs.root.body);
        const differences = [];
        for (let round = 0; round < rounds && differences.length === 0; round++) {
          const [quill, doc, peer] = pick([editor.view, mine, theirs], [other, theirs, mine]);
          const [at, count, before] = [below(quill.getLength()), below(5), quill.getContents().ops];
          const move = pick(
            () => quill.insertText(at, pick("x", "\n", "a\nb", "word")),
            () => quill.deleteText(at, count),
            () => quill.formatText(at, count, ...pick(["bold", true], ["bold", false], ["link", "/a"], ["color", "red"], ["width", "9"])),
            () => quill.formatLine(at, count, ...pick(["header", 2], ["list", "bullet"], ["list", "checked"], ["indent", 1], ["blockquote", true], ["code-block", true], ["align", "right"])),
            () => quill.insertEmbed(at, pick("image", "video"), "about:blank"),
            () => doc.merge(peer.encode()),
            () => doc.edit(() => {
              const text = doc.root.body;
              const start = below(2) * below(text.length + 1);
              text.insert(start, "\n\n");
              text.setBlock(start + below(3), { "^gone": true });
            }),
          );
          move();
          const made = quill.getContents();
          const [fresh, close] = await rich.openQuill(document.createElement("div"), doc.root.body);
          // Embeds that code hid may come to light.
          const isAsMade = quill.getLength() > made.length() || quill.getContents().diff(made).ops.length === 0;
          if (!isAsMade || fresh.getContents().diff(quill.getContents()).ops.length > 0) differences.push(`${round}: ${move}`, ...[before, made.ops, fresh.getContents().ops, doc.snapshot()].map((ops) => JSON.stringify(ops)));
          close();
          if (quill.getLength() > 30) await quill.deleteText(5, 20);
        }
        unbind();
        return differences;
      }, Number(process.env.RICH_SEEDS ?? 20) * 4, 1 + SEED);
      assert.deepEqual(wrong, []);
    },
  },
];
