// One scene at a time. The address says which: `#/seats`. An element with `data-in` is shown only in the scenes that it lists.
import { byId, el, write } from "./dom.ts";
import { scenes as texts } from "./texts.ts";

/** The menu says which scenes there are, and in which order. */
const menu = [...byId("menu").querySelectorAll("a")];
const nameOf = (link: HTMLAnchorElement) => link.hash.slice("#/".length);
/** An unknown address shows the first scene. */
const current = () => (menu.find(({ hash }) => hash === location.hash) ?? menu[0]) as HTMLAnchorElement;
const neighbour = (by: number) => menu[menu.indexOf(current()) + by];

/** What has not started yet, and the scenes that need it. */
const waiting = new Map<() => void, readonly string[]>();

/** Shows the scene of the address, now and whenever that changes. */
export function scenes(): void {
  addEventListener("hashchange", () => {
    draw();
    scrollTo(0, 0);
    focusScene();
  });
  addEventListener("keydown", (event) => {
    const isPlain = !(event.altKey || event.ctrlKey || event.metaKey || event.shiftKey);
    if (!isPlain || (event.target as Element).matches("input,textarea,select")) return;
    if (event.key === "ArrowLeft") neighbour(-1)?.click();
    if (event.key === "ArrowRight") neighbour(1)?.click();
  });
  byId("skip").addEventListener("click", focusScene);
  draw();
}

export function focusScene(): void {
  byId("scene-title").focus();
}

/** Runs a function once, when one of these scenes is first shown. */
export function startIn(names: readonly string[], start: () => void): void {
  waiting.set(start, names);
  draw();
}

function showOrHide(element: HTMLElement): void {
  element.classList.toggle("on", element.matches(`[data-in~=${nameOf(current())}]`));
}

function draw(): void {
  const scene = current();
  document.documentElement.dataset.scene = nameOf(scene);
  document.querySelectorAll<HTMLElement>("[data-in]").forEach(showOrHide);
  document.title = texts.title(scene.text);
  write(byId("scene-title"), scene.text);
  byId<HTMLAnchorElement>("another-tab").href = scene.hash;

  for (const link of menu) link.ariaCurrent = link === scene ? "page" : null;
  // On a phone the menu is one row that scrolls.
  byId("menu").scrollLeft = scene.offsetLeft - (innerWidth - scene.offsetWidth) / 2;
  byId("turn").replaceChildren(turn("prev", neighbour(-1)), turn("next", neighbour(1)));

  for (const [start, names] of waiting) {
    if (!names.includes(nameOf(scene))) continue;
    waiting.delete(start);
    start();
  }
}

function turn(rel: "prev" | "next", to: HTMLAnchorElement | undefined): HTMLElement {
  return to ? el("a", { class: "button", rel, href: to.hash }, texts[rel](to.text)) : el("span");
}
