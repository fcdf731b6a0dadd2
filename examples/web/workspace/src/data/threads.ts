import type { PageDoc, ThreadData, ThreadField } from "./schema";

/** A reply that the resolver had not seen reopens the thread. If no message is settled, the flag alone decides. */
export function isClosed({ isResolved, messages }: ThreadData): boolean {
  const settled = messages.filter(({ isSettled }) => isSettled).length;
  return isResolved && (settled === messages.length || settled === 0);
}

export function resolve(doc: PageDoc, { isResolved, messages }: ThreadField) {
  doc.edit(() => {
    isResolved.set(true);
    for (const id of messages.ids()) messages.get(id).isSettled.set(true);
  });
}
