import type { Status } from "crdt-wasm";
import { useState } from "react";

/** Whether the server is out of reach. That stays so during each attempt to connect, or the page would jump under the pointer. */
export function useCutOff(server: Status["server"]): boolean {
  const [isCutOff, setCutOff] = useState(false);
  if (server !== "connecting" && isCutOff !== (server === "offline")) setCutOff(!isCutOff);
  return isCutOff;
}
