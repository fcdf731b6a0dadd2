import type { Field } from "../base/field.js";
import type { Hub } from "../document/port.js";

/** The same hub, except that it is offline while a flag is set. */
export function gated(hub: Hub, paused: Pick<Field<boolean>, "snapshot" | "subscribe">): Hub {
  return {
    server: hub.server ?? false,
    start(documentId, host) {
      let stop: (() => void) | undefined;
      const follow = () => {
        if (paused.snapshot()) {
          stop?.();
          stop = undefined;
          host.status({ state: "offline", retryMs: Infinity });
        } else if (!stop) {
          host.status({ state: "connecting" });
          stop = hub.start(documentId, host);
        }
      };
      follow();
      const forget = paused.subscribe(follow);
      return () => {
        forget();
        stop?.();
      };
    },
  };
}
