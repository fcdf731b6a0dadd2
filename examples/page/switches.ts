// The switches that break something at the server. There is one of each for everybody, so they show what the server says.
import { byId, write } from "./dom.ts";
import { reads as texts } from "./texts.ts";

const NAMES = ["plug", "line", "voter-b", "voter-c"] as const;

export function switches(): void {
  const ask = async (method: string, path: string) => {
    const all: Record<string, boolean> | undefined = await fetch(`switches${path}`, { method, cache: "no-store" })
      .then((answer) => answer.json())
      .catch(() => undefined);
    for (const name of NAMES) byId<HTMLButtonElement>(name).disabled = !all;
    if (!all) return;
    for (const name of NAMES) byId(name).setAttribute("aria-checked", String(all[name]));
    byId("cable").dataset.plugged = String(all.plug);
    write(byId("cable"), all.plug ? texts.slow : texts.unplugged);
  };
  // One after the other, or an old answer could overtake a new one.
  let last = ask("GET", "");
  const next = (method: string, path = "") => (last = last.then(() => ask(method, path)));
  for (const name of NAMES) {
    byId(name).addEventListener("click", () => next(byId(name).getAttribute("aria-checked") === "true" ? "DELETE" : "PUT", `/${name}`));
  }
  setInterval(() => document.hidden || next("GET"), 1_000);
}
