// Each screen, wide and narrow. The picture in the README is the wide one of the page.
import assert from "node:assert/strict";
import { test } from "node:test";

import { startDemo } from "./servers.mjs";
import { startChromium, User } from "./user.mjs";

test("all screens fit, and axe finds no barrier", async (context) => {
  const browser = await startChromium();
  context.after(() => browser.close());
  const url = await startDemo(context);
  const [ada, bob] = [await User.at(browser, url), await User.at(await browser.createBrowserContext(), url)];
  await ada.find("Your name");
  await ada.inspect("sign-in");
  await ada.enter("Your name", "Ada");
  await bob.enter("Your name", "Bob");

  await ada.select("saved on your device");
  await ada.click("Comment");
  await ada.enter("Your comment", "Does that work on the train?");
  await bob.enter("Reply", "Yes, I wrote this in a tunnel.");
  await bob.page.click(".tiptap input");
  await bob.select("comment on them", { behind: true });
  await bob.type(", or reply to a thread");
  await ada.sees(".tiptap", /to a thread/);
  await ada.sees(".crdt-cursor span", ["Bob"]);
  await ada.inspect("page");
  await ada.click("History");
  await ada.find("Changes");
  await ada.inspect("history");

  await ada.click("Close", "Roadmap");
  await ada.find("Test on phones");
  await ada.click("History");
  await ada.sees(".past ins", /Test on phones/);
  await ada.click("Close", "Online", "Actions for Test on phones");
  await ada.inspect("board");
  await ada.click("Move right", "Online", "History");
  await ada.sees(".past mark", ["moved from Doing"]);
  await ada.inspect("board-history");
  await ada.page.click(".versions li:last-child button");
  await ada.click("What a restore would change");
  await ada.sees(".past mark", ["moved from Done"]);
  await ada.inspect("board-restore");
  await ada.click("Close", "Log out");
  await ada.inspect("logout");
  await ada.click("Stay");
  await ada.page.setViewport({ width: 375, height: 720 });
  await ada.click("List of pages");
  await ada.inspect("pages");
  assert.deepEqual([...ada.errors, ...bob.errors], []);
});
