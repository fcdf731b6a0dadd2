// Holds what clients were answered against the promises. No verdict depends on how long anything took.
//
// A call is { number, document, kind, began, ended, outcome, value }. Its outcome is "done", "failed" or "unknown".
// An "add" puts its number into a set. A "commit" notes under its number how many commits it has seen. A "read" shows both.

/** The violations, each with the name of its promise first. */
export function judge(calls) {
  const found = [];
  for (const document of new Set(calls.map((call) => call.document))) {
    const own = calls.filter((call) => call.document === document);
    const [commits, reads] = ["commit", "read"].map((kind) => own.filter((call) => call.kind === kind && call.outcome === "done"));
    const writes = own.filter((call) => call.kind !== "read");
    const tell = (promise, story) => found.push(`${promise}: in ${document}, ${story}`);
    for (const commit of commits) {
      for (const other of commits.filter((it) => it !== commit)) {
        if (other.value === commit.value) tell("order", `commits ${other.number} and ${commit.number} have one place`);
        if (other.ended < commit.began && other.value > commit.value) tell("order", `commit ${commit.number} missed ${other.number}`);
      }
    }
    for (const { number, began, ended, value: { set, places } } of reads) {
      const shown = new Set([...set, ...Object.keys(places).map(Number)]);
      if (Object.values(places).toSorted((a, b) => a - b).some((place, at) => place !== at)) tell("order", `read ${number} shows a gap, or a place twice`);
      for (const write of writes) {
        const [isShown, isDone] = [shown.has(write.number), write.outcome === "done"];
        if (!isShown && isDone && write.ended < began) tell("loss", `read ${number} lacks ${write.kind} ${write.number}`);
        if (isShown && (write.outcome === "failed" || write.began > ended)) tell("ghost", `read ${number} shows ${write.kind} ${write.number}`);
        if (isShown && isDone && write.kind === "commit" && places[write.number] !== write.value) tell("order", `read ${number} moves commit ${write.number}`);
      }
      for (const earlier of reads.filter((read) => read.ended < began)) {
        if (Object.keys(earlier.value.places).length > Object.keys(places).length) tell("order", `read ${number} shows less than ${earlier.number}`);
      }
    }
  }
  return found;
}
