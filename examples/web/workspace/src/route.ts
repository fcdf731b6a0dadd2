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
  return { key: hash.startsWith(BY_KEY) ? hash.slice(BY_KEY.length) : addresses[address], isHome: address === "" };
}
