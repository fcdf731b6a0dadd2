// Compiled without the main entry, and never run. Each line below a `@ts-expect-error` has to be refused.
import {
  type Causality,
  CounterMap,
  type Delta,
  GCounter,
  LwwRegister,
  MvRegister,
  OrSet,
  PnCounter,
  VectorClock,
} from "crdt-wasm/textbook";

const tags = new OrSet<string>();
const added: Delta<OrSet<string>> = tags.add("tea");
tags.merge(added);
tags.merge(added.encode());
tags.merge(OrSet.decode<string>(tags.clone().encode()));
export const elements: string[] = [...tags];
// @ts-expect-error: not a string
tags.add(3);
// @ts-expect-error: a set of other elements
tags.merge(new OrSet<number>());
// @ts-expect-error: the delta of a set of other elements
tags.merge(new OrSet<number>().add(3));
// @ts-expect-error: a date is no value
export const dates = new OrSet<Date>();

const anything = new OrSet();
anything.merge(new OrSet().add({ name: "tea", sizes: [1, 2] }));

export const inferred: OrSet<string> = new OrSet(["milk"]);
tags.merge(added.encode().buffer);
tags.subscribe((delta) => delta && tags.clone().merge(delta));

const votes = new CounterMap({ tea: 1 });
votes.merge(new CounterMap(new Map([["tea", 2]])).increment("tea"));
export const count: number = votes.get("tea");
// @ts-expect-error: keys are strings
votes.increment(7);
// @ts-expect-error: a clock has no initial content
export const begun = new VectorClock({ east: 1 });

const visits = new GCounter();
// @ts-expect-error: another counter
visits.merge(new PnCounter());
// @ts-expect-error: the delta of another counter
visits.merge(new PnCounter().increment());
// @ts-expect-error: it only goes up
visits.decrement();

const clock = new VectorClock();
export const order: Causality = clock.compare(clock.increment());
// @ts-expect-error: it counts only its own events
clock.increment("alice");
// @ts-expect-error: no clock
clock.compare(visits);

// @ts-expect-error: it may have no value yet
export const theme: string = new LwwRegister<string>().value;

const price = new MvRegister<number>();
price.resolve((prices) => Math.max(...prices));
export const writes: readonly { value: number; replica: string }[] = price.values;
