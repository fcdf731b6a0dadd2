// The package is compiled without the types of a browser.

/** The part of `EventTarget` that is used. */
export interface Target {
  addEventListener(type: string, listener: () => void, capture?: boolean): void;
  removeEventListener(type: string, listener: () => void, capture?: boolean): void;
}

interface Event {
  readonly target?: unknown;
  readonly data?: string | null;
  readonly inputType?: string;
  readonly isComposing?: boolean;
}

/** @returns a function that removes the listener. */
export function listen(target: Target | null | undefined, type: string, f: (event: Event) => void, capture = false): () => void {
  const listener = (event: Event = {}) => f(event);
  target?.addEventListener(type, listener, capture);
  return () => target?.removeEventListener(type, listener, capture);
}
