// Small situations with a known result, for all bindings or `only` some. `holds` waits for a text in replica and editor.
import assert from "node:assert/strict";

import { BINDINGS } from "./bindings.mjs";

const AREAS = ["textarea", "input"];
const WITH_LINES = Object.keys(BINDINGS).filter((name) => BINDINGS[name].shows("\n"));
const WITH_HISTORY = Object.keys(BINDINGS).filter((name) => BINDINGS[name].keepsHistory);

export const CASES = [
  {
    title: "others may pass a length limit, and Backspace still deletes the last character",
    content: "0123456789",
    async play({ run, select, elsewhere, press, holds }) {
      await run(() => editor.limit(true));
      await select(10);
      await elsewhere([0, 0, "THEIRS "]);
      await press("Backspace");
      await holds("THEIRS 012345678");
    },
  },
  {
    title: "others may edit a protected range",
    only: ["codemirror"],
    content: "Title\nkeep drop",
    async play({ run, select, elsewhere, press, holds }) {
      await run(() => editor.view.dispatch({ effects: StateEffect.appendConfig.of(EditorState.changeFilter.of(() => [0, 5])) }));
      await select(11, 15);
      await elsewhere([2, 0, "123456"]);
      await press("Backspace");
      await holds("Ti123456tle\nkeep ");
    },
  },
  {
    title: "CR and LF are one line break",
    only: WITH_LINES,
    content: "one\r\ntwo",
    async play({ press, type, holds }) {
      for (const [key, letter, wanted] of [["End", "X", "oneX\r\ntwo"], ["End", "Y", "oneXY\r\ntwo"], ["ArrowRight", "Z", "oneXY\r\nZtwo"]]) {
        await press(key);
        await type(letter);
        await holds(wanted);
      }
      await press("Backspace");
      await holds("oneXY\r\ntwo");
      await press("Backspace");
      await holds("oneXYtwo");
    },
  },
  ...["type", "compose"].map((how) => ({
    title: `to ${how} over a line break leaves the other ones as they are`,
    only: WITH_LINES,
    content: "one\ntwo\r\nthree",
    async play({ [how]: write, select, commit, holds }) {
      await select(2, 5);
      await write("X");
      if (how === "compose") await commit("X");
      await holds("onXwo\r\nthree");
    },
  })),
  ...["type", "paste"].map((how) => ({
    title: `undo and redo leave what others put into words that you ${how}`,
    only: WITH_HISTORY,
    content: "",
    async play({ [how]: write, elsewhere, press, holds, firstLine }) {
      await write("hello world");
      await holds("hello world", firstLine);
      await elsewhere([firstLine.length + 6, 0, "THEIRS"]);
      await press("Control+z");
      await holds("THEIRS", firstLine);
      await press("Control+Shift+Z");
      await holds("hello THEIRSworld", firstLine);
    },
  })),
  ...[[2, 1], [10, 8]].map(([from, presses]) => ({
    title: `anchors come back with text that ${presses} × Backspace deleted`,
    content: "one two three",
    async play({ run, select, press, holds }) {
      await run(() => void (window.anchors = [body.anchor(4, "after"), body.anchor(7, "before")]));
      await select(from, 10);
      for (let done = 0; done < presses; done++) await press("Backspace");
      await holds("onree");
      await press("Control+z");
      await holds("one two three");
      assert.deepEqual(await run(() => anchors.map((anchor) => body.resolve(anchor))), [4, 7]);
    },
  })),
  {
    title: "an undone deletion comes back on its side of a line break",
    content: "one\r\ntwo",
    async play({ run, select, press, holds }) {
      const end = await run(() => editor.shown().length);
      await select(end - 3, end);
      await press("Backspace");
      await holds("one\r\n");
      await press("Control+z");
      await holds("one\r\ntwo");
    },
  },
  {
    title: "an emoji replaces one that has the same first half",
    content: "a😀b",
    async play({ select, compose, commit, composes, holds }) {
      await select(1, 3);
      await compose("😁");
      await composes("a😁b");
      await commit("😂");
      await holds("a😂b");
    },
  },
  {
    title: "a history of the application records what the editor deletes",
    content: "one two",
    async play({ run, select, type, holds }) {
      await run(() => void (window.past = mine.undo({ captureMs: Infinity })));
      await select(4, 7);
      await type("2");
      await holds("one 2");
      await run(() => past.undo());
      await holds("one two");
    },
  },
  {
    title: "what others type at the ends of a selection stays outside",
    content: "aaa bbb ccc",
    async play({ select, elsewhere, type, holds }) {
      await select(4, 7);
      await elsewhere([7, 0, "!"], [4, 0, "THEIRS "]);
      await type("X");
      await holds("aaa THEIRS X! ccc");
    },
  },
  {
    title: "a selection of all does not grow with the text",
    content: "all",
    async play({ press, elsewhere, type, holds }) {
      await press("Control+a");
      await elsewhere([3, 0, " THEIRS"]);
      await type("X");
      await holds("X THEIRS");
    },
  },
  {
    title: "a letter of others inside a composition stays",
    only: Object.keys(BINDINGS).filter((name) => !BINDINGS[name].composesAlone),
    content: "ab",
    async play({ select, compose, commit, elsewhere, holds }) {
      await select(2);
      await compose("ni");
      await holds("abni");
      await elsewhere([3, 0, "Z"]);
      await commit("你");
      await holds("ab你Z");
    },
  },
  {
    title: "a composition goes on in a line that ends in CR and LF, while others add lines",
    content: "ab\r\ncd",
    async play({ select, compose, commit, elsewhere, composes, holds }) {
      await select(1);
      await compose("ni");
      await composes("anib\r\ncd");
      await elsewhere([0, 0, "Z\n"]);
      await commit("你");
      await holds("Z\na你b\r\ncd");
    },
  },
  {
    title: "a composition survives a long pause",
    only: AREAS,
    content: "ab",
    async play({ run, select, compose, commit, elsewhere, holds }) {
      // Each timer is over at once.
      await run(() => {
        window.realTimeout = setTimeout;
        window.setTimeout = (f) => realTimeout(f);
      });
      await select(2);
      await compose("ni");
      await elsewhere([0, 0, "Z"]);
      await run(() => new Promise((resolve) => (window.setTimeout = realTimeout)(resolve)));
      await commit("你");
      await holds("Zab你");
    },
  },
  {
    title: "a reset of the form leaves the text, and so does a value that is set in silence",
    only: AREAS,
    content: "note",
    async play({ run, elsewhere, holds }) {
      await run(() => form.reset());
      await elsewhere([4, 0, " more"]);
      await holds("note more");
      await run(() => form.reset());
      await holds("note more");
      await run(() => (editor.view.value = ""));
      await elsewhere([9, 0, "!"]);
      await holds("note more!");
    },
  },
  {
    title: "200 scattered letters change the value once",
    only: AREAS,
    content: "word ".repeat(200),
    async play({ run, elsewhere, holds }) {
      await run(() => {
        const change = editor.view.setRangeText.bind(editor.view);
        window.changes = [];
        editor.view.setRangeText = (...values) => changes.push(change(...values));
      });
      await elsewhere(...Array.from({ length: 200 }, (_, at) => [6 * at, 0, "s"]));
      await holds("sword ".repeat(200));
      assert.equal(await run(() => changes.length), 1);
    },
  },
  {
    title: "an edit of the editor inside doc.edit is made once, at its place",
    content: "one",
    async play({ run, holds }) {
      await run(() => {
        mine.edit(() => {
          body.insert(0, "> ");
          editor.insert(3, "!");
        });
      });
      await holds("> one!");
    },
  },
  {
    title: "a listener may edit both the text and the editor",
    content: "one",
    async play({ run, elsewhere, holds }) {
      await run(() => {
        const stop = body.subscribe(() => {
          stop();
          body.insert(0, "> ");
          editor.insert(editor.shown().indexOf("ne"), "-");
        });
      });
      await elsewhere([3, 0, ")"], [0, 0, "("]);
      await holds("> (o-ne)");
    },
  },
  {
    title: "a cursor may have any color, and nothing else passes for one",
    only: ["codemirror"],
    content: "one",
    async play({ run }) {
      const drawn = await run(async () => {
        const selection = { text: '["body"]', anchor: body.anchor(0, "after"), head: body.anchor(3, "before") };
        const others = [{ replica: "1", state: { name: "Bo", color: "#c33", selection } }];
        const presence = { set() {}, subscribe: () => () => {}, snapshot: () => others };
        await editor.view.dispatch({ effects: StateEffect.appendConfig.of(cursors(body, presence, { name: "Ada", color: "#c33" })) });
        const style = (name) => getComputedStyle(form.querySelector(name));
        return [style(".cm-remoteCursor").borderLeftColor, style(".cm-remoteSelection").backgroundColor];
      });
      assert.deepEqual(drawn, ["rgb(204, 51, 51)", "color(srgb 0.8 0.2 0.2 / 0.25)"]);
      const use = (wanted) => run((color) => void cursors(body, openPresence(mine), { name: "Ada", color }), wanted);
      for (const color of ["teal", "hsl(20 60% 40%)"]) await use(color);
      for (const color of ["#12345", "reddish", "red; position: fixed", "url(x)"]) await assert.rejects(use(color), /is not a color/);
    },
  },
];
