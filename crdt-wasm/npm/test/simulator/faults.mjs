// For each check, a fault that is put into the package, and a story in which the check must find it.
import { Acks } from "../../dist/document/acks.js";
import { Asks } from "../../dist/calls/asks.js";
import { Telling } from "../../dist/fields/telling.js";
import { Deferred } from "../../dist/base/deferred.js";
import { Base } from "../../dist/fields/base.js";
import { Core } from "../../dist/fields/core.js";
import { Keeper } from "../../dist/store/keeper.js";
import { Links } from "../../dist/document/link.js";
import { Listeners } from "../../dist/base/listeners.js";
import { WasmDoc } from "../../dist/ffi/doc.js";
import { DocRuntime } from "../../dist/document/runtime.js";
import { PendingWrites } from "../../dist/document/writes.js";
import { Stall } from "../../dist/store/stall.js";
import { StatusField } from "../../dist/document/status.js";
import { CASES } from "./cases.mjs";

/** `instead` gets the real method, and the arguments. */
const change = ({ prototype }, name, instead) => (mock) => {
  const real = prototype[name];
  mock.method(prototype, name, function (...given) {
    return instead(real.bind(this), ...given);
  });
};
const skip = (type, name, result) => change(type, name, () => result);
const fix = ({ prototype }, name, value) => (mock) => mock.getter(prototype, name, () => value);

const edit = [["act", 0, "save", "type"], ["pass", 40]];
const slowEdit = [["disk", 0, 300], ...edit];
const unlinked = [0, 1, 2].map((tab) => ["act", tab, "unlink"]);
const hasty = change(Stall, "during", (during, call) => void during(call));
/** The first three documents get the same id. */
function twins(mock) {
  let left = 3;
  change(WasmDoc, "adopt", (adopt, id, next) => adopt(left-- > 0 ? id.map(() => 1) : id, next))(mock);
}

export const FAULTS = {
  "confirmed edits are stored": [skip(PendingWrites, "reach"), edit],
  "saved means stored": [hasty, slowEdit],
  "only stored edits are sent": [hasty, slowEdit],
  "edits survive a reload": [skip(Keeper, "leave"), CASES["a tab goes right after an edit"]],
  "a tab takes over what another one left": [skip(Keeper, "rereadSoon"), CASES["a tab goes right after an edit"]],
  "no id is used twice": [twins, edit],
  "stored edits reach the server": [skip(Links, "transmit"), edit],
  "every edit crosses every link": [skip(Links, "transmit"), edit],
  "own edits show at once": [skip(Base, "stale"), [["act", 0, "add", "read"]]],
  "an edit that throws leaves nothing": [
    (mock) => mock.method(Core.prototype, "stepOrRollBack", Core.prototype.step),
    [["plan", 0, "edit", "throw"], ["act", 0, "add"], ["act", 0, "read"]],
  ],
  "subscribe hears every edit": [skip(Base, "notify"), edit],
  "onChange hears every edit once": [change(Telling, "tell", (tell, ...given) => tell(...given).flatMap((one) => [one, one])), edit],
  "onSplice hears every edit in order": [change(Deferred, "add", (_, call) => call()), CASES["a listener of the status types while text arrives"]],
  "onDelta hears every own edit": [skip(DocRuntime, "delta"), [["act", 3, "add"]]],
  "removed listeners hear nothing": [change(Listeners, "add", (add, listener) => add(listener) && (() => {})), CASES["a listener removes a later one"]],
  "listeners hear every status": [skip(StatusField, "update"), []],
  "until sees every status": [skip(Asks, "lookAgain"), [["act", 3, "wait", "unlink"]]],
  "unacked misses no edit": [fix(Acks, "unacked", 0), edit],
  "synced means that the server has it": [fix(Acks, "unacked", 0), edit],
  "unacked counts the edits of other tabs": [skip(Acks, "tellTabs"), [...unlinked, ...edit]],
  "unacked forgets no confirmation": [skip(Keeper, "storeAcksSoon"), CASES["a page reloads right after a confirmation"]],
  "server follows the socket": [fix(Links, "serverState", "synced"), unlinked],
  "offline shows at once": [fix(Links, "serverState", "synced"), [["announce", 3, "offline"]]],
  "saving comes to an end": [fix(Keeper, "idle", false), []],
  "trouble brings a notice": [skip(DocRuntime, "refused"), [["network", 3, { token: "wrong" }], ["act", 3, "relink"], ["pass", 40]]],
  "nothing else is thrown": [change(WasmDoc, "quietly", (_, f) => f()), [["act", 4, "add", "dispose"]]],
  "every promise settles": [skip(Asks, "end"), [["act", 3, "unlink", "wait"]]],
  "dispose leaves nothing open": [skip(Keeper, "close"), []],
};
