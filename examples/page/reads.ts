// "What do you see?": the tab moves between two relays, with its token or without.
import { CrdtError } from "crdt-wasm";

import { watchLikes } from "./age.ts";
import { look, order, type Sight } from "./customer.ts";
import { byId, el, onSwitch, write } from "./dom.ts";
import { reads as texts } from "./texts.ts";
import { type Pair, Visit } from "./visit.ts";

const SIGHTS_MAX = 5;

export function reads(pair: Pair): void {
  const [carry, both, onlyMove, like] = [byId("carry"), byId("reads-order"), byId("reads-move"), byId("age-like")];
  const carries = () => carry.getAttribute("aria-checked") === "true";
  const say = (text: string) => write(byId("reads-said"), text);
  let visit = new Visit(pair, 0);
  let stopWatching = watchLikes(visit);
  let busy = false;

  const arrive = async () => {
    for (const at of [0, 1]) byId(`relay-${at}`).setAttribute("aria-current", String(at === visit.at));
    write(both, texts.orderAndMove(visit.other));
    say(texts.waiting(visit.at));
    await visit.inStep();
    const carried = carries();
    const sight = await look(visit, carried);
    if (sight) show(sight, visit, carried);
  };
  const move = async () => {
    await visit.inStep();
    stopWatching();
    visit.doc.dispose();
    visit = new Visit(pair, visit.other);
    stopWatching = watchLikes(visit);
    await arrive();
  };
  const setBusy = (now: boolean) => {
    busy = now;
    // A button that is `disabled` would lose the focus.
    for (const button of [both, onlyMove, like]) button.setAttribute("aria-disabled", String(now));
  };
  const run = async (...steps: (() => Promise<void>)[]) => {
    if (busy) return;
    setBusy(true);
    say(texts.waiting(visit.at));
    try {
      for (const step of steps) await step();
      say("");
    } catch (error) {
      say(CrdtError.is(error) && error.code === "NOT_YET" ? texts.notOrdered(visit.at) : texts.failed(error));
    }
    setBusy(false);
  };

  carry.addEventListener("click", () => carry.setAttribute("aria-checked", String(!carries())));
  both.addEventListener("click", () => run(() => visit.inStep(), () => order(visit, carries()), move));
  onlyMove.addEventListener("click", () => run(move));
  like.addEventListener("click", () => busy || visit.doc.root.likes.increment());
  onSwitch(() => visit.followSwitch());
  void run(arrive);
}

function show({ number, saw, waitMs }: Sight, { at }: Visit, carried: boolean): void {
  const list = byId("sights");
  list.prepend(el("li", { "data-saw": saw }, el("strong", {}, texts.saw[saw](number, at)), " ", el("span", {}, carried ? texts.waited(waitMs) : texts.noToken)));
  list.children[SIGHTS_MAX]?.remove();
}
