// Each page is at #/page/KEY, and also at #/ADDRESS if it has claimed one.
import { useSyncExternalStore } from "react";

const BY_KEY = "#/page/";

export const linkTo = (key = "") => BY_KEY + key;

function subscribe(changed: () => void) {
  addEventListener("hashchange", changed);
  return () => removeEventListener("hashchange", changed);
}

export function useRoute(addresses: Readonly<Record<string, string | undefined>>) {
  const hash = useSyncExternalStore(subscribe, () => location.hash);
  const address = hash.slice("#/".length);
  const isByKey = hash.startsWith(BY_KEY);
  return { key: isByKey ? hash.slice(BY_KEY.length) : Object.hasOwn(addresses, address) ? addresses[address] : undefined, isByKey, isHome: address === "" };
}
