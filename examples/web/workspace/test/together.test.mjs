// Ada's Chromium has the development build, in which Strict Mode runs all effects twice. Bob's Firefox has the built demo.
import assert from "node:assert/strict";
import { test } from "node:test";

import { startDemo, startVite } from "./servers.mjs";
import { eventually, startChromium, startFirefox, User } from "./user.mjs";

const MARKUP = `"><q id=x>&amp;`;
const BOB = `Bob${MARKUP}`;
const TOP = ".pages > ul > li > .row a";
const NESTED = ".pages ul ul a";
const cardsIn = (column) => `.page > .board .column:nth-child(${column}) .face`;
const behind = { behind: true };

test("Chromium and Firefox share a workspace", async (context) => {
  const launch = async (start) => {
    const browser = await start();
    context.after(() => browser.close());
    return browser;
  };
  const [chromium, firefox, demo] = await Promise.all([launch(startChromium), launch(startFirefox), startDemo(context, { withScenes: true })]);
  const dev = await startVite(context, "dev", await (await fetch(`${demo}settings.json`)).json());
  const [ada, bob] = await Promise.all([User.at(chromium, dev), User.at(firefox, demo)]);
  const both = (act) => Promise.all([ada, bob].map(act));
  const bothSee = (selector, expected) => both((user) => user.sees(selector, expected));
  const bodies = () => both((user) => user.page.$eval(".tiptap", ({ editor }) => editor.getHTML()));
  /** Each builds on those before it. */
  let skip = false;
  const step = (name, act) =>
    context.test(name, { skip }, async () => {
      skip = true;
      await act();
      await bothSee("q", []);
      assert.deepEqual([...ada.errors, ...bob.errors], []);
      skip = false;
    });

  await step("text, marks, cursors, undo and comments reach the other", async () => {
    await Promise.all([ada.enter("Your name", "Ada"), bob.enter("Your name", BOB)]);
    await bothSee(".tiptap h2", ["Try it", "Two edits at once"]);
    await ada.select("Try it", behind);
    await bob.select("at once", behind);
    await Promise.all([ada.type(" now"), bob.type("!")]);
    await bothSee(".tiptap h2", ["Try it now", "Two edits at once!"]);
    await ada.sees(".crdt-cursor span", [BOB]);
    await bob.sees(".crdt-cursor span", ["Ada"]);
    await bob.click("Undo");
    await bothSee(".tiptap h2", ["Try it now", "Two edits at once"]);
    await ada.select("Nobody");
    await ada.click("Bold");
    await bob.page.click(".tiptap input");
    await bothSee(".tiptap strong", /^Nobody$/);
    await bothSee(".tiptap [data-checked=true] p", /^Open this address/);
    for (const [user, words, text] of [[ada, "your device", MARKUP], [bob, "device first", "Why?"]]) {
      await user.select(words);
      await user.click("Comment");
      await user.enter("Your comment", text);
      await bothSee(".thread:last-child .quote", [words]);
    }
    await bob.enter("Reply", "Yes");
    await bothSee(".message :is(b, p)", ["Ada", MARKUP, BOB, "Yes", BOB, "Why?"]);
    await bothSee("[data-thread] [data-thread]", /^device$/);
  });

  await step("the history shows changes and authors, and restores for both", async () => {
    await ada.click("History");
    await ada.enter("Name a new version", MARKUP);
    await ada.sees(".versions [aria-current=true] b", [MARKUP]);
    await ada.click("Close");
    await bob.select("team");
    await bob.type("crew");
    await ada.sees(".tiptap", /your crew does/);
    await ada.click("History");
    await ada.sees(".past .ProseMirror :is(del, ins)", ["team", "crew"]);
    await ada.sees(".versions [aria-current=true] small", /· Bob/);
    await ada.click("Authors");
    await ada.sees(".past [title^=Bob]", ["crew"]);
    await ada.sees(".past [title=Ada]", /^\snow$/);
    await bothSee("q", []);
    await ada.click(MARKUP, "What a restore would change");
    await ada.sees(".past .ProseMirror :is(del, ins)", ["crew", "team"]);
    await bob.select("Try it", behind);
    await bob.type(" all");
    await bob.enter("Reply", "Late");
    await ada.sees(".past .ProseMirror del", ["crew", " all"]);
    await ada.sees(".past .notice", ["A restore deletes 1 comment."]);
    await ada.inspect("restore");
    await ada.click("Restore this version");
    await bothSee(".tiptap", /your team does/);
  });

  await step("pages are created, named, moved, binned and restored", async () => {
    await bob.click("Create", "New page");
    await bob.sees("main h1", ["Untitled"]);
    await bob.enter("Title", MARKUP);
    await bob.pressOn(MARKUP, "Shift+ArrowRight", "Shift+ArrowUp");
    await bothSee(NESTED, [MARKUP, "Meeting notes"]);
    await ada.drag(MARKUP, "Roadmap", 0.1);
    await bothSee(TOP, ["Welcome", MARKUP, "Roadmap", "Handbook"]);
    await ada.click("Actions for Handbook", "Move to the bin");
    await bothSee(NESTED, []);
    await bob.click("Bin", "Restore Handbook", "Close");
    await bothSee(NESTED, ["Meeting notes"]);
  });

  await step("of two who claim an address at once, one is refused", async () => {
    await both((user) => user.click("Page address"));
    await both((user) => user.enter("New address", "home"));
    await bothSee("dialog", /This page is at|is taken/);
    const refusals = await both((user) => user.texts("dialog [role=alert]"));
    const [loser, owner] = refusals[0].length > 0 ? [ada, MARKUP] : [bob, "Welcome"];
    assert.deepEqual(refusals.flat(), [`/home is taken by “${owner}”. Choose another address.`]);
    await both((user) => user.click("Close"));
    await loser.page.evaluate(() => location.assign("#/home"));
    await bothSee("main h1", [owner]);
  });

  await step("offline, edits outlast a reload, and the status, a claim and the logout tell of them", async () => {
    await both(async (user) => {
      await user.open("Welcome");
      await user.find("Text");
      await user.synced();
      await user.click("Online");
    });
    await bothSee(".status", ["Offline · nothing unsent"]);
    await ada.select("does. ", behind);
    await ada.press("Enter");
    await ada.select("Result");
    await ada.click("Table", "Add a column");
    await bob.select("to wait", behind);
    await bob.type(" long");
    await bob.select("Result");
    await bob.click("Table", "Add a row", "Resolve");
    await ada.drag(MARKUP, "Handbook");
    await bob.click("Actions for Handbook", "Move up");
    // Neither has opened the board before, so both add its starter content.
    await both((user) => user.open("Roadmap"));
    await ada.drag("Test on phones", "Choose a name", 0.2);
    await ada.enter("New card in Doing", MARKUP);
    await bob.pressOn("Translate the guide", "Shift+ArrowRight", "Shift+ArrowUp", "Shift+ArrowUp");
    await bob.click("Test on phones");
    await bob.enter("Name", "Test on tablets");
    await bob.click("Close", "Page address");
    await bob.enter("New address", "plan");
    await bob.sees("dialog [role=alert]", /^You are offline/);
    await bothSee(".status", ["Offline · 3 documents saved here, unsent"]);
    await both((user) => user.page.reload());
    await bothSee(".status", ["Offline · 3 documents saved here, unsent"]);
    await ada.sees(cardsIn(3), ["Test on phones", "Choose a name"]);
    await ada.click("Log out");
    await ada.sees("dialog li", ["The list of pages, and their titles", "Roadmap", "Welcome"]);
    await ada.click("Stay");
  });

  await step("back online and reloaded, both have all edits once", async () => {
    await both(async (user) => {
      await user.click("Online");
      await user.synced();
      await user.page.reload();
    });
    await bothSee(TOP, ["Welcome", "Handbook", "Roadmap"]);
    await bothSee(NESTED, ["Meeting notes", MARKUP]);
    await bothSee(cardsIn(1), ["Write the announcement", "Plan the launch party"]);
    await bothSee(cardsIn(2), ["Translate the guide", "Design the home page", MARKUP]);
    await bothSee(cardsIn(3), ["Test on tablets", "Choose a name"]);
    await bothSee(".column h2", ["To do", "Doing", "Done"]);
    await both((user) => user.open("Welcome"));
    await bothSee(".tiptap > p:nth-child(2)", ["Nobody has to wait long for a connection."]);
    await bothSee(".tiptap tr:nth-child(2) td", ["", "", "", ""]);
    await bothSee(".message p", ["Why?"]);
    await eventually(async () => assert.equal(...(await bodies())));
  });

  await step("a logout empties the browser, and loses only what it has named", async () => {
    await ada.click("Online");
    await ada.select("Try it", behind);
    await ada.type("?");
    await ada.sees(".status", /1 document/);
    await ada.click("Log out", "Lose them and log out");
    await eventually(async () => assert.deepEqual(await ada.page.evaluate(async () => [localStorage.length, await indexedDB.databases()]), [0, []]));
    await ada.enter("Your name", "Eve");
    await eventually(async () => assert.equal(...(await bodies())));
    await bothSee(".tiptap h2", ["Try it now", "Two edits at once"]);
  });

  await step("Enter in a title moves to the text", async () => {
    await ada.click("Create", "New page");
    await ada.sees("main h1", ["Untitled"]);
    await ada.find("Text");
    await ada.enter("Title", "Build");
    await ada.type("Run make");
    await bob.open("Build");
    await bothSee(".tiptap p", ["Run make"]);
  });

  await step("a comment on code has its passage, and a thread can be deleted when that is gone", async () => {
    await ada.select("make", behind);
    await ada.press("Enter");
    await ada.type("``` make all");
    await bothSee(".tiptap pre", ["make all"]);
    await ada.select("make");
    await ada.click("Code", "Comment");
    await ada.enter("Your comment", "Which target?");
    await bothSee(".tiptap :is(code [data-thread], [data-thread] code)", ["make"]);
    await ada.select("all");
    await ada.click("Comment");
    await ada.enter("Your comment", "This one");
    await bothSee(".tiptap pre [data-thread]", ["all"]);

    await bob.click("Show in the text");
    await eventually(async () => assert.equal(await bob.page.evaluate(() => getSelection().toString()), "make"));
    await bob.press("Backspace");
    await bothSee(".thread p.quote", ["makeNo longer in the text"]);
    await ada.inspect("threads");
    ada.page.once("dialog", (dialog) => dialog.accept());
    await ada.page.click(".thread:has(p.quote) [title='Delete the thread']");
    await bothSee(".message p", ["This one"]);
  });

  await step("a thread lies beside its passage, and a click on the highlight brings it into view", async () => {
    const boxOf = (selector) => ada.page.$eval(selector, (element) => element.getBoundingClientRect().toJSON());
    await bob.page.$eval(".tiptap", ({ editor }) => {
      for (const at of [editor.state.doc.content.size, 0]) editor.commands.insertContentAt(at, "<p>More</p>".repeat(40));
    });
    await ada.sees(".tiptap", /^(More){40}Run/);
    await ada.select("More");
    await eventually(async () => assert.ok(Math.abs((await boxOf(".thread")).top - (await boxOf("pre [data-thread]")).top) < 2));

    for (const width of [375, 1280]) {
      await ada.page.setViewport({ width, height: 720 });
      await ada.select("More");
      await ada.sees(".thread[aria-current=true]", []);
      await ada.page.click("pre [data-thread]");
      await ada.sees(".thread[aria-current=true] .message p", ["This one"]);
      await eventually(async () => {
        const { top, bottom } = await boxOf(".thread");
        assert.ok(top > 0 && bottom < 720, `from ${top} to ${bottom} at ${width}`);
      });
      await ada.page.screenshot({ path: `${process.env.SCREENSHOTS}/workspace-beside-${width}.png` });
    }
  });

  await step("the link leads to the scenes", async () => {
    await bob.click("Scenes: how it works");
    await bob.sees("#state[data-state=synced]", /./);
  });
});
