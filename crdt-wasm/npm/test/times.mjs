// A reporter for Node's test runner: one line for each test, with its seconds, a tab and its name.
export default async function* times(events) {
  for await (const { type, data } of events) {
    const hasRun = (type === "test:pass" || type === "test:fail") && !data.skip;
    // The time of a test includes that of its subtests.
    if (hasRun && data.nesting === 0) yield `${(data.details.duration_ms / 1_000).toFixed(3)}\t${data.name.replaceAll(/\s/g, " ")}\n`;
  }
}
