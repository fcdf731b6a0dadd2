// The plug of relay B. There is one for everybody, so the switch shows what the server says.
import { byId, write } from "./dom.ts";
import { reads as texts } from "./texts.ts";

export function plug(): void {
  const button = byId<HTMLButtonElement>("plug");
  const ask = async (method: string) => {
    const plugged: unknown = await fetch("/plug", { method, cache: "no-store" })
      .then((answer) => answer.json())
      .catch(() => undefined);
    button.disabled = plugged === undefined;
    if (button.disabled) return;
    button.setAttribute("aria-checked", String(plugged));
    byId("cable").dataset.plugged = String(plugged);
    write(byId("cable"), plugged ? texts.slow : texts.unplugged);
  };
  // One after the other, or an old answer could overtake a new one.
  let last = ask("GET");
  const next = (method: string) => (last = last.then(() => ask(method)));
  button.addEventListener("click", () => next(button.getAttribute("aria-checked") === "true" ? "DELETE" : "PUT"));
  setInterval(() => document.hidden || next("GET"), 1_000);
}
