// "Who comes first?": tabs claim one name, or spend the same money, at the same moment.
import { connect, type Link } from "crdt-wasm";
import { webSocket } from "crdt-wasm/connect";

import { type Account, ACCOUNTS, Bank, type End, type Voters } from "./bank.ts";
import { byId, el, isOnline, keep, onSwitch, write } from "./dom.ts";
import { money, nobody, reads, order as texts } from "./texts.ts";

const CLAIMS_MAX = 4;

type Press = { name: string } | { from: Account };

/** Links when the switch at the top of the page says "online". */
export function order(voters: Voters): void {
  const bank = new Bank(voters);
  let link: Link | undefined;
  const followSwitch = () => {
    link?.close();
    link = isOnline() ? connect(bank.doc, webSocket(voters.relay)) : undefined;
  };
  followSwitch();
  onSwitch(followSwitch);

  const obey = (press: Press) => {
    if ("from" in press) return tell("transfer-said", (unknown) => bank.transfer(press.from, unknown), texts.paid(press.from), () => texts.tooLittle(press.from));
    const [{ name }, me] = [press, byId<HTMLInputElement>("name").value.trim() || nobody];
    return tell("claim-said", (unknown) => bank.claim(name, me, unknown), texts.yours(name), () => texts.taken(name, bank.ownerOf(name)));
  };
  // Nobody can click in two tabs within one round trip.
  const [tabs, together] = [new BroadcastChannel(`presses-${voters.document}`), byId("together")];
  const isTogether = () => together.getAttribute("aria-checked") === "true";
  const press = (what: Press) => {
    if (isTogether()) tabs.postMessage(what);
    void obey(what);
  };
  tabs.addEventListener("message", ({ data }) => obey(data as Press));
  together.addEventListener("click", () => together.setAttribute("aria-checked", String(!isTogether())));
  byId("claim").addEventListener("submit", (event) => {
    event.preventDefault();
    const name = byId<HTMLInputElement>("claim-name").value.trim();
    if (name) press({ name });
  });
  for (const from of ACCOUNTS) byId(`${from}-pays`).addEventListener("click", () => press({ from }));
  byId("bank-like").addEventListener("click", () => bank.doc.root.likes.increment());

  bank.doc.subscribe(() => draw(bank));
  void bank.probe(() => {
    byId("reached").dataset.state = bank.hasMajority ? "fresh" : "old";
    write(byId("reached"), bank.hasMajority ? texts.reached : texts.notReached);
    draw(bank);
  });
}

/** Runs a commit, and says how it stands. Each line speaks of one commit at a time. */
async function tell(id: string, commit: (onUnknown: () => void) => Promise<End>, done: string, refused: () => string): Promise<void> {
  const line = byId(id);
  if (line.dataset.end === "open") return;
  const say = (end: string, text: string) => {
    line.dataset.end = end;
    write(line, text);
  };
  say("open", texts.asking);
  const begun = performance.now();
  try {
    const end = await commit(() => say("open", texts.unknown));
    say(end, texts.took(end === "done" ? done : end === "refused" ? refused() : texts[end], performance.now() - begun));
  } catch (error) {
    say("failed", reads.failed(error));
  }
}

function draw(bank: Bank): void {
  const { claims, likes } = bank.doc.root;
  if (bank.doc.status.snapshot().lastSyncedMs === null) return;
  for (const account of ACCOUNTS) write(byId(account), money(bank.balance(account)));
  write(byId("bank-likes"), String(likes.value));
  keep(byId("claims"), claims.ids().slice(-CLAIMS_MAX).reverse(), (id) => {
    const { name, owner } = claims.get(id);
    return el("li", {}, el("strong", {}, texts.owns(name.value, owner.value)), " ", el("span", {}, texts.record(id)));
  });
}
