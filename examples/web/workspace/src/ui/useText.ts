import type { TextField } from "crdt-wasm";
import { bindTextarea } from "crdt-wasm/textarea";
import { type RefCallback, useCallback } from "react";

/** A `ref` that binds an input or a textarea to a shared text. */
export function useText(text: TextField) {
  return useCallback<RefCallback<HTMLInputElement | HTMLTextAreaElement>>((element) => bindTextarea(text, element!), [text]);
}
