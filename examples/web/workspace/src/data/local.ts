// What only this browser knows. It lies in localStorage, which all tabs share, and goes with the logout.
import { useSyncExternalStore } from "react";

const PREFIX = "workspace ";
const changes = new EventTarget();
/** What localStorage had no room for. It lasts as long as the tab. */
const unstored = new Map<string, string>();

const tell = () => changes.dispatchEvent(new Event("change"));
addEventListener("storage", tell);

export const readLocal = (name: string) => unstored.get(PREFIX + name) ?? localStorage.getItem(PREFIX + name);

export function writeLocal(name: string, value: string) {
  try {
    localStorage.setItem(PREFIX + name, value);
  } catch {
    unstored.set(PREFIX + name, value);
  }
  tell();
}

export function removeLocal(name: string) {
  unstored.delete(PREFIX + name);
  localStorage.removeItem(PREFIX + name);
  tell();
}

export function localNames(start = ""): string[] {
  const keys = [...Object.keys(localStorage), ...unstored.keys()];
  return keys.filter((key) => key.startsWith(PREFIX + start)).map((key) => key.slice(PREFIX.length));
}

function subscribe(changed: () => void) {
  changes.addEventListener("change", changed);
  return () => changes.removeEventListener("change", changed);
}

/** Follows what `read` makes of it, also when another tab writes. */
export function useLocal<T extends string | number | boolean>(read: () => T): T {
  return useSyncExternalStore(subscribe, read);
}
