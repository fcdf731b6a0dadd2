// The Rust program `notes` beside a browser.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";

import { startDemo } from "./servers.mjs";
import { startChromium, User } from "./user.mjs";

test("the terminal edits the pages of the demo offline, and syncs with a browser", async (context) => {
  const [chromium, demo, folder] = [await startChromium(), await startDemo(context), mkdtempSync(join(tmpdir(), "crdt-notes-"))];
  context.after(() => chromium.close().then(() => rmSync(folder, { recursive: true })));
  const notes = async (...words) => (await promisify(execFile)(process.env.EXAMPLE, ["notes", folder, ...words])).stdout;
  const ada = await User.at(chromium, demo);
  await ada.enter("Your name", "Ada");
  await ada.sees(".tiptap h2", ["Try it", "Two edits at once"]);
  await ada.synced();

  await notes("login", demo);
  assert.match(await notes("--offline", "list"), /^Welcome\nRoadmap\nHandbook\n {2}Meeting notes\n\(offline; unsent documents: 0/);
  await notes("--offline", "replace", "Welcome", "Two", "Three");
  await notes("--offline", "new", "Train");
  assert.match(await notes("--offline", "add", "Train", "In a tunnel"), /unsent documents: 3/);
  await assert.rejects(notes("--offline", "logout"), /unsent/);
  await ada.select("at once", { behind: true });
  await ada.type("!");
  await ada.synced();

  // It opens neither of the two pages.
  assert.match(await notes("list"), /saved on the server; unsent documents: 0/);
  await ada.sees(".tiptap h2", ["Try it", "Three edits at once!"]);
  await ada.open("Train");
  await ada.sees(".tiptap p", ["In a tunnel"]);
  assert.match(await notes("show", "Welcome"), /Three edits at once!/);
  await notes("logout");
  assert.deepEqual(ada.errors, []);
});
