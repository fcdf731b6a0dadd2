export const messageOf = (error: unknown) => (error instanceof Error ? error.message : String(error));

/** Stands in for something that is loading, or has failed to. */
export function Pending({ error }: { error?: unknown }) {
  return error ? <p className="blank" role="alert">This cannot be opened: {messageOf(error)}</p> : <p className="blank">Loading…</p>;
}
