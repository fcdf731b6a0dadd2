// Two devices, of which one loses its network.
import assert from "node:assert/strict";
import { test } from "node:test";

import { startDemo, startLine } from "./servers.mjs";
import { eventually, startChromium, User } from "./user.mjs";

const cardsIn = (column) => `.page > .board .column:nth-child(${column}) .face`;

test("the workspace is local-first", async (context) => {
  const [browser, url, line] = await Promise.all([startChromium(), startDemo(context), startLine(context)]);
  context.after(() => browser.close());
  const bob = await User.at(browser, url);
  const laptop = await browser.createBrowserContext(line.options);
  let ada = await User.at(laptop, url);

  await context.test("after one visit it opens without a network, with pages that were never shown", async () => {
    await bob.enter("Your name", "Bob");
    await bob.open("Meeting notes");
    await bob.select("launch date", { behind: true });
    await bob.type(" today");
    await bob.open("Roadmap");
    await bob.find("Done");
    await bob.click("History");
    await bob.enter("Name a new version", "Before the hall");
    await bob.click("Before the hall", "Close");
    await bob.enter("New card in Done", "Rent a hall");
    await bob.synced();
    await ada.enter("Your name", "Ada");
    await ada.sees(".copies", ["All pages are on this device"]);
    await eventually(async () => assert.ok(await ada.page.evaluate(() => navigator.serviceWorker.controller !== null)));
    assert.deepEqual(ada.errors, []);

    await ada.page.close();
    line.cut();
    ada = await User.at(laptop, url);
    await ada.open("Meeting notes");
    await ada.sees(".tiptap li p", ["Agree on a launch date today"]);
    await ada.open("Roadmap");
    await ada.sees(cardsIn(3), ["Choose a name", "Rent a hall"]);
    await ada.sees(".status", ["No server · nothing unsent"]);
    await ada.click("History");
    await ada.sees("dialog p", /needs a connection/);
    await ada.page.$eval("dialog", (dialog) => {
      globalThis.changes = 0;
      new MutationObserver(() => globalThis.changes++).observe(dialog, { childList: true });
    });
    for (const failures = ada.errors.length; ada.errors.length < failures + 3; ) {
      const before = ada.errors.length;
      await ada.page.evaluate(() => dispatchEvent(new Event("online")));
      await eventually(() => assert.ok(ada.errors.length > before));
    }
    assert.equal(await ada.page.evaluate(() => globalThis.changes), 0, "the dialog stays as it is during attempts to connect");
    await ada.click("Close");
  });

  await context.test("back online, she sees what was overruled in any page, and a click brings each back", async () => {
    await ada.click("Rent a hall");
    await ada.click("Notes");
    await ada.type("For 80 guests");
    await ada.click("Close");
    await ada.pressOn("Test on phones", "Shift+ArrowRight");
    await ada.pressOn("Welcome", "Shift+ArrowDown");
    await ada.open("Handbook");
    await bob.click("History", "Before the hall", "Restore this version");
    await bob.sees(cardsIn(3), ["Choose a name"]);
    // Two moves outweigh one.
    for (const key of ["Up", "Left"]) await bob.pressOn("Test on phones", `Shift+Arrow${key}`);
    for (const key of ["Down", "Down"]) await bob.pressOn("Welcome", `Shift+Arrow${key}`);
    await bob.sees(cardsIn(2), ["Design the home page"]);
    await bob.sees(".pages > ul > li > .row a", ["Roadmap", "Handbook", "Welcome"]);
    await bob.synced();

    line.mend();
    await ada.page.evaluate(() => dispatchEvent(new Event("online")));
    await ada.sees(".overruled [role=alert]", ["3 of your edits were overruled"]);
    await ada.synced();
    await ada.page.reload();
    await eventually(async () => {
      const said = (await ada.texts(".overruled li > p")).sort();
      const expected = [
        "Roadmap: You moved “Test on phones” to position 2 in “Done”, and a move by Bob overruled that.",
        "Roadmap: You wrote “For 80 guests” in something that Bob deleted.",
        "You moved “Welcome” to position 2, and a move by Bob overruled that.",
      ];
      assert.deepEqual(said, expected, said.join(" | "));
    });
    await ada.inspect("overruled");
    await bob.sees(".overruled", []);
    for (const left of [2, 1, 0]) {
      await ada.click("Get it back");
      await eventually(async () => assert.equal((await ada.texts(".overruled li")).length, left));
    }
    await eventually(async () => assert.deepEqual((await bob.texts(cardsIn(3))).sort(), ["Choose a name", "Rent a hallFor 80 guests", "Test on phones"]));
    await bob.sees(".pages > ul > li > .row a", ["Roadmap", "Welcome", "Handbook"]);
  });

  await context.test("the history is the same on both devices", async () => {
    await ada.open("Roadmap");
    await ada.click("History");
    await ada.enter("Name a new version", "With the hall");
    await ada.sees(".versions [aria-current=true] b", ["With the hall"]);
    await bob.click("History");
    await bob.sees(".versions [aria-current=true] b", ["With the hall"]);
    assert.deepEqual(await bob.texts(".versions li"), await ada.texts(".versions li"));
    await ada.click("Before the hall");
    await ada.sees(".past .column:nth-child(3) .card", ["Choose a name"]);
    assert.deepEqual(bob.errors, []);
    assert.deepEqual(ada.errors.filter((error) => !/WebSocket connection|net::ERR_/.test(error)), []);
    await bob.click("Close", "Create", "New page");
    await bob.sees("main h1", ["Untitled"]);
    await bob.click("History");
    await bob.sees(".history :is(.blank, .problem)", ["No versions"]);
  });
});

test("what is done offline does not vanish in silence", async (context) => {
  const [browser, url] = await Promise.all([startChromium(), startDemo(context)]);
  context.after(() => browser.close());
  const [ada, bob] = [await User.at(browser, url), await User.at(await browser.createBrowserContext(), url)];
  const both = (act) => Promise.all([ada, bob].map(act));
  await Promise.all([ada.enter("Your name", "Ada"), bob.enter("Your name", "Bob")]);
  /** Ada is offline while both edit. */
  const apart = async (edit) => {
    await both((user) => user.synced());
    await ada.click("Online");
    await edit();
    await bob.synced();
    await ada.click("Online");
    await ada.synced();
    assert.deepEqual([...ada.errors, ...bob.errors], []);
  };

  await context.test("a notice names what was added to a binned column or page, and the bin names all that it holds", async () => {
    await both((user) => user.open("Roadmap"));
    await both((user) => user.find("Done"));
    await apart(async () => {
      await ada.enter("New card in Doing", "Order a cake");
      await ada.pressOn("Roadmap", "Shift+ArrowDown", "Shift+ArrowRight");
      await bob.click("Actions for Doing", "Move to the bin", "Actions for Done", "Move to the bin");
      await bob.click("Actions for Handbook", "Move to the bin");
      await bob.sees(".binned", []);
    });
    const ofPage = "Somebody put “Roadmap” into “Handbook” while that was being moved to the bin.";
    const ofCard = "Somebody put “Order a cake” into “Doing” while that was being moved to the bin.";
    await both((user) => user.sees(".binned p", [ofPage, ofCard]));
    await ada.inspect("binned");
    await ada.click("Restore all of it");
    await bob.sees(".pages ul ul a", ["Meeting notes", "Roadmap"]);
    await ada.click("Deleted cards");
    await ada.sees("dialog li", /Doingwith “Design the home page”, “Test on phones”, and “Order a cake”/);
    await ada.inspect("bin");
    await ada.click("Close", "Leave it in the bin");
    await both((user) => user.sees(".binned, .overruled", []));
    await bob.sees(".column h2", ["To do"]);
  });

  await context.test("a reply reopens a thread that was resolved meanwhile", async () => {
    await both((user) => user.open("Welcome"));
    await bob.select("your device");
    await bob.click("Comment");
    await bob.enter("Your comment", "Which one?");
    await ada.find("Reply");
    await apart(async () => {
      await ada.enter("Reply", "Any");
      await bob.click("Resolve");
      await bob.sees(".message p", []);
    });
    await both((user) => user.sees(".message p", ["Which one?", "Any"]));
    await bob.click("Resolve");
    await both((user) => user.sees(".message, .overruled", []));
    await ada.click("Reopen");
    await bob.sees(".message p", ["Which one?", "Any"]);
  });

  await context.test("overruled formatting is told in plain words with its passage, also for a closed page", async () => {
    const link = (user, href) => user.page.$eval(".tiptap", ({ editor }, to) => editor.commands.setLink({ href: to }), href);
    await both((user) => user.open("Welcome"));
    await apart(async () => {
      await ada.select("Nobody");
      await ada.click("Bullet list");
      await ada.select("renames");
      await link(ada, "/ada");
      await ada.page.click(".tiptap input");
      await ada.open("Handbook");
      // Two changes outweigh one.
      await bob.select("Nobody");
      await bob.click("Numbered list", "Numbered list", "Quote");
      await bob.select("renames it");
      for (const href of ["/b", "/bob"]) await link(bob, href);
      for (const _ of ["tick", "untick"]) await bob.page.click(".tiptap input");
    });
    const expected = [
      "Welcome: You added a link to “renames”, and Bob formatted it differently.",
      "Welcome: You put “Everything here is saved on your device first, and merges with what your team does. Nobody has to wait for a connection.” into a bullet list, and Bob formatted it differently.",
      "Welcome: You ticked “Open this address in a private window, under another name”, and Bob formatted it differently.",
    ];
    await eventually(async () => assert.deepEqual((await ada.texts(".overruled li > p")).sort(), expected));
    await ada.inspect("formatting");
  });
});
