// Random stories, which fast-check shrinks when one fails. Each step is the name of a method of the world, and its arguments.
import * as fc from "fast-check";

import { BROKEN, SOUND } from "./ports.mjs";
import { ACTS, LISTENERS } from "./tab.mjs";
import { DEVICES } from "./world.mjs";

const any = fc.constantFrom;
const tab = any(...DEVICES.keys());
const act = any("add", "type", "type", ...ACTS);
const how = any("leave", "dispose", "crash");
const step = (weight, name, ...given) => ({ weight, arbitrary: fc.tuple(fc.constant(name), ...given) });

const steps = fc.oneof(
  step(12, "pass", any(0, 1, 3, 6, 15, 40, 250, 1_500, 11_000)),
  step(8, "act", tab, act),
  step(4, "act", tab, act, act),
  step(6, "plan", tab, any(...LISTENERS), act),
  step(4, "plan", tab, any(...LISTENERS), act, act),
  step(4, "reload", tab, how),
  step(1, "close", tab, how),
  step(2, "disk", tab, any(1, 20, 300, 12_000, "throws", "rejects", "rejects late")),
  step(3, "network", tab, any({ line: "up" }, { line: "down" }, { line: "throws" }, { latencyMs: 200 }, { token: "wrong" }, { token: "right" })),
  step(2, "announce", tab, any("offline", "online")),
  step(1, "restart", fc.boolean()),
  step(2, "pair", tab, tab, any(...Object.keys({ ...SOUND, ...BROKEN }))),
  step(1, "rest"),
);

export const stories = fc.record({ seed: fc.noShrink(fc.nat()), steps: fc.array(steps, { maxLength: 80, size: "max" }) }, { noNullPrototype: true });
