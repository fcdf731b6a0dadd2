// The last seats: a counter that replicas take from without asking each other, and that never falls below zero.
import { byId, el, write } from "./dom.ts";
import type { Other } from "./here.ts";
import type { Stall } from "./market.ts";
import { act } from "./tab.ts";
import { seats as texts } from "./texts.ts";

/** Asks a voter for the rights of all who are not here. Returns how many have moved, or nothing if it cannot be done now. */
async function reclaim(stall: Stall, others: Other[]): Promise<number | undefined> {
  // A tab that is offline sees nobody, and would take the rights of all.
  if (stall.status.snapshot().server !== "synced") return undefined;

  const body = others.map(({ replica }) => replica).join(" ");
  const answer = await fetch(`seats/${stall.replicaId}`, { method: "PUT", body }).catch(() => undefined);
  return answer?.ok ? Number(await answer.text()) : undefined;
}

export function lastSeats(stall: Stall, listOthers: () => Other[]): () => void {
  const counter = stall.root.seats;
  const [left, rights, said] = [byId("seats-left"), byId("seats-rights"), byId("seats-said")];
  const [to, hand] = [byId<HTMLSelectElement>("seats-to"), byId<HTMLButtonElement>("seats-hand")];

  const say = (text: string, refused = false) => {
    said.textContent = text;
    said.classList.toggle("refused", refused);
  };

  byId("seats-sell").addEventListener("click", () => {
    let sold = false;
    act(stall, () => {
      sold = counter.tryDecrement();
    });
    if (sold) say(texts.sold(counter.value));
    else if (counter.value === 0) say(texts.none, true);
    else say(texts.noRight(counter.value), true);
  });
  byId("seats-add").addEventListener("click", () => {
    act(stall, () => counter.increment());
    say(texts.added);
  });
  hand.addEventListener("click", () => {
    const name = to.selectedOptions[0]?.textContent ?? "";
    let done = false;
    act(stall, () => {
      done = counter.grant(to.value, 1);
    });
    say(done ? texts.handed(name) : texts.nothingToHand, !done);
  });
  byId("seats-reclaim").addEventListener("click", async () => {
    const moved = await reclaim(stall, listOthers());
    if (moved === undefined) say(texts.notReclaimed, true);
    else say(moved > 0 ? texts.reclaimed(moved) : texts.nothingToReclaim);
  });

  let shown = "";
  return () => {
    write(left, String(counter.value));
    write(rights, String(counter.rights));
    const others = listOthers();
    const key = JSON.stringify(others);
    if (key !== shown) {
      shown = key;
      const chosen = to.value;
      to.replaceChildren(...others.map(({ replica, name }) => el("option", { value: replica }, name)));
      if (others.length === 0) to.append(el("option", { value: "" }, texts.nobody));
      if (others.some(({ replica }) => replica === chosen)) to.value = chosen;
    }
    hand.disabled = to.disabled = others.length === 0;
  };
}
