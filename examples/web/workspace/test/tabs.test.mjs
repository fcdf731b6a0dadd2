// Two tabs of one browser, and what people do less often.
import assert from "node:assert/strict";
import { test } from "node:test";

import { startDemo } from "./servers.mjs";
import { startChromium, User } from "./user.mjs";

test("tabs share their edits, the offline switch and the logout", async (context) => {
  const browser = await startChromium();
  context.after(() => browser.close());
  const url = await startDemo(context);
  const other = await User.at(browser, url);
  await other.enter("Your name", "Ada");
  await other.open("Roadmap");
  const ada = await User.at(browser, url);

  await ada.select("Try it");
  await ada.click("Quote", "Task list", "Table", "Insert a table");
  await ada.sees(".tiptap th", ["", "", "", "You", "Somebody else", "Result"]);
  await ada.pressOn("Text", "Control+z", "Control+z", "Control+z");
  await ada.sees(".tiptap > h2", ["Try it", "Two edits at once"]);

  await ada.click("Page address");
  await ada.enter("New address", "no/good");
  await ada.sees("dialog [role=alert]", /^Use up to 40/);
  for (const address of ["constructor", "home", "constructor"]) {
    await ada.enter("New address", address);
    await ada.sees(".address", [`/${address}`]);
    await ada.page.waitForSelector("dialog input:read-write");
  }
  await ada.click("Give it up");
  await ada.sees(".address", ["Address"]);
  await ada.press("Escape");
  await ada.sees(":focus", ["Address"]);

  await ada.open("Roadmap");
  await ada.find("Done");
  await ada.click("History");
  await ada.enter("Name a new version", "Before");
  await ada.click("Before", "Close", "Online");
  await ada.drag("Doing", "To do");
  await ada.click("Actions for Choose a name", "Move to the bin", "Actions for Done", "Move to the bin", "Deleted cards", "Restore Choose a name", "Close");
  await other.sees(".column h2", ["Doing", "To do"]);
  await other.sees(".column:first-child .face", /Choose a name$/);
  await other.sees(".status", ["Offline · 1 document saved here, unsent"]);
  await ada.click("Online", "History");
  await ada.sees(".past del", ["Done"]);
  await ada.click("Before", "Restore this version");
  await other.sees(".column h2", ["To do", "Doing", "Done"]);
  await other.sees(".column:last-child .face", ["Choose a name"]);

  await Promise.all([ada.synced(), other.synced()]);
  await ada.click("Log out", "Log out now");
  await Promise.all([ada.find("Your name"), other.find("Your name")]);
  assert.deepEqual([...ada.errors, ...other.errors], []);
});
