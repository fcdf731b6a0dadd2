const FORMAT = new Intl.DateTimeFormat(undefined, { month: "short", day: "numeric", hour: "numeric", minute: "2-digit" });

export function Time({ ms }: { ms: number }) {
  return <time dateTime={new Date(ms).toISOString()}>{FORMAT.format(ms)}</time>;
}
