// Chromium and the package's WebSocket client, with `websocket::listen` of a replica in Rust in place of the relay.
import { test } from "node:test";

import { bytes, card, equal, open, shown, tidy, until } from "./stall.mjs";

test("a tab syncs both ways with a replica that listens", async (t) => {
  const stall = await open();
  t.after(() => stall.stop());
  await stall.relay.kill();
  await stall.native.say("listen");
  await stall.native.say("tag bread direct");

  const tab = await stall.tab();
  await until(() => shown(tab, "bread"), ({ tags }) => tags.includes("direct"));
  await card(tab, "bread").getByRole("button", { name: "Like bread" }).click();
  await equal(() => bytes(tab), () => stall.native.say("bytes"));
  await tidy(stall);
});
