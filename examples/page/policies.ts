// "What does a cut cost?": the server tries one class of PACELC on three replicas in Rust.
import { byId, el, write } from "./dom.ts";
import { policies as texts, reads } from "./texts.ts";

const CLASSES = ["PA/EL", "PA/EC", "PC/EL", "PC/EC"];
const WITHIN_MS = 60_000;
/** The price after it has risen, during the cut. */
const PRICE = 12;

export function policies(): void {
  for (const name of CLASSES) {
    const [button, linked, cutOff] = [el("button", { type: "button" }, name), el("td"), el("td")];
    byId("policies").append(el("tr", { "data-class": name }, el("th", { scope: "row" }, button), linked, cutOff));
    button.addEventListener("click", async () => {
      if (linked.textContent === texts.trying) return;
      write(linked, texts.trying);
      write(cutOff, "");
      const [first, second] = await tryOut(name).catch((error: unknown) => [reads.failed(error), ""] as const);
      write(linked, first);
      write(cutOff, second);
      const price = /price (\d+)/.exec(second)?.[1];
      if (price && Number(price) !== PRICE) cutOff.append(" ", el("strong", { class: "stale" }, texts.stale(PRICE)));
    });
  }
}

async function tryOut(name: string): Promise<readonly [string, string]> {
  const answer = await fetch(`policies/${name}`, { method: "PUT", signal: AbortSignal.timeout(WITHIN_MS) });
  if (!answer.ok) throw new Error(await answer.text());
  return answer.json();
}
