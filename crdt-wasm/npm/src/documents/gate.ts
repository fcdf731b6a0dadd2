import type { Field } from "../base/field.js";
import { soon } from "../base/host.js";
import type { Hub } from "../document/port.js";

/** The same hub, except that it is offline while a flag is set. */
export function gated(hub: Hub, paused: Pick<Field<boolean>, "snapshot" | "subscribe">): Hub {
  return {
    server: hub.server ?? false,
    start(documentId, host) {
      let stop: (() => void) | undefined;
      let hasEnded = false;
      const follow = () => {
        if (hasEnded) return;
        if (paused.snapshot()) {
          stop?.();
          stop = undefined;
          host.status({ state: "offline", retryMs: Infinity });
        } else if (!stop) {
          host.status({ state: "connecting" });
          stop = hub.start(documentId, host);
          if (hasEnded) stop();
        }
      };
      const followOrReport = () => {
        try {
          follow();
        } catch (cause) {
          host.status({ state: "refused", cause });
        }
      };
      // What a hub reports calls listeners, which may set the flag or end the link before `start` has returned.
      const forget = paused.subscribe(() => soon(followOrReport));
      const end = () => {
        hasEnded = true;
        forget();
        stop?.();
      };
      try {
        follow();
      } catch (error) {
        end();
        throw error;
      }
      return end;
    },
  };
}
