type Listen = (type: string, listener: () => void) => void;

/** What a browser's window has of these, and other hosts may lack. */
export const page = globalThis as unknown as {
  readonly addEventListener?: Listen;
  readonly removeEventListener?: Listen;
  readonly document?: object;
  /** Workers have it, too. */
  readonly location?: object;
};
