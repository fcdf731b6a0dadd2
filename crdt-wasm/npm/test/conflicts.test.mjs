// The law of conflicts over random schemas and histories: each edit is shown, was replaced by somebody who had seen it, or is reported.
import assert from "node:assert/strict";
import { test } from "node:test";

import { createDoc, t } from "crdt-wasm";

import { withPeople } from "./conflicts/people.mjs";
import { bare, forSeeds, mapValues, placesOf, tokensOf, typeOf } from "./plain/data.mjs";
import { sleep } from "./wait.mjs";

const without = (items, ...others) => items.filter((item) => !others.some((other) => other.includes(item)));
const dataOf = (doc) => ({ x: doc.snapshot().x });

/** Counts what a run has reached, and fails if that is not all of these. */
function tally(context, names) {
  const counts = Object.fromEntries(names.map((name) => [name, 0]));
  return {
    add: (name, count = 1) => (counts[name] = (counts[name] ?? 0) + count),
    check() {
      context.diagnostic(JSON.stringify(counts));
      assert.deepEqual(names.filter((name) => counts[name] === 0), [], "all cases are reached");
    },
  };
}

/** What a document shows: its values, and each pair of a mark's value and a letter that has it. */
function factsOf(doc) {
  const runs = doc.root.rich.snapshot().flatMap(({ content }) => content);
  return [...tokensOf(doc), ...runs.flatMap(({ text, marks }) => tokensOf(marks).flatMap((mark) => tokensOf(text).map((letter) => mark + letter)))];
}

test("each edit is shown, was replaced by somebody who had seen it, or is reported", async (context) => {
  const reached = tally(context, ["overruled", "removed", "styled", "linked", "undo", "form", "restart", "sent while closed", "written again", "told to its author"]);
  // Steps lie further apart than the frames of a drag, of whose conflicts only the last is reported.
  const now = performance.now.bind(performance);
  let ahead = 0;
  context.mock.method(performance, "now", () => now() + ahead);
  await forSeeds(160, async (make, seed) => {
    const [{ shape, schema }, isLinked] = [make.root(), seed % 4 === 0];
    await withPeople(["Ann", "Bob", "Cem"].slice(0, 2 + make.below(2)), { ...schema, rich: t.richText() }, isLinked, async (people, meet) => {
      const [written, replaced, writers, forms, settled, marks] = [[], [], new Map(), new Map(), new Set(), new Set()];
      /** The report of a form has a whole item or value, and names the writer of what its base lacked. */
      const bases = new Map();
      /** What the steps of each history have taken out of view. */
      const taken = new Map();
      const credit = (facts, { name }) => facts.forEach((fact) => writers.set(fact, [...(writers.get(fact) ?? []), name]));
      /** Runs an act, and notes what it has brought into its author's view and taken out of it. */
      const act = (person, run, { isNew = () => true, wasSeen = () => true } = {}) => {
        const before = factsOf(person.doc);
        run(person.doc);
        const after = factsOf(person.doc);
        written.push(...without(after, before).filter(isNew));
        credit(without(after, before), person);
        taken.set(person.history, [...(taken.get(person.history) ?? []), ...without(before, after)]);
        replaced.push(...without(before, after).filter(wasSeen));
      };
      const edit = (person) => act(person, (doc) => doc.assign(make.vary(shape, dataOf(doc))));
      const acts = [
        edit,
        edit,
        edit,
        (person) => {
          const [{ rich }, mark] = [person.doc.root, make.token()];
          marks.add(mark);
          const from = 2 * make.below(rich.length / 2);
          act(person, () => rich.mark(from, from + 2 + 2 * make.below((rich.length - from) / 2), "link", mark));
        },
        (person) => {
          const [{ history, doc }, facts] = [person, taken.get(person.history) ?? []];
          const readHidden = () => tokensOf(doc.conflicts().map((conflict) => conflict.written));
          const before = readHidden();
          act(person, () => reached.add("undo", Number(make.below(3) ? history.undo() : history.redo())), { isNew: (fact) => fact.length === 2 });
          // A restored item has its old values again, even those that a concurrent write hides from the start.
          credit(without(readHidden(), before).filter((token) => facts.includes(token) && !marks.has(token)), person);
        },
        async (person) => {
          const base = forms.get(person);
          if (!base) return forms.set(person, dataOf(person.doc));
          const form = make.vary(shape, base);
          forms.delete(person);
          const typed = without(tokensOf(form), tokensOf(base));
          const known = person.reports.length;
          act(person, (doc) => doc.assign(form, { base }), { wasSeen: (fact) => tokensOf(base).includes(fact) });
          await undefined;
          for (const report of person.reports.slice(known)) if (report.edit.length === 0) bases.set(report, base);
          written.push(...typed);
          return reached.add("form");
        },
        (person) => {
          const report = person.reports.find((it) => !settled.has(it) && tokensOf(it.written).length > 0);
          if (!report) return;
          settled.add(report);
          // A key of a `map` or an item of a `list` goes with the last thing in it, even if that is hidden.
          const read = /"(list|map)"/.test(JSON.stringify(shape)) ? (doc) => factsOf(doc).join() : JSON.stringify;
          const before = read(person.doc);
          act(person, (doc) => doc.writeAgain(structuredClone(report)), { isNew: (fact) => fact.length === 2 });
          assert.deepEqual(without(tokensOf(report.written), tokensOf(person.doc)), [], "what is written again shows");
          credit(tokensOf(report.written), person);
          reached.add("written again");
          if (make.below(2) || before === read(person.doc)) return;
          act(person, () => person.history.undo(), { isNew: () => false });
          assert.equal(read(person.doc), before, "writing again is undone");
        },
        async (person) => {
          forms.delete(person);
          await person.restart();
          reached.add("restart");
        },
        ...Array.from({ length: 3 }, () => async (person) => {
          if (!isLinked) return void person.doc.merge(await (await make.of(people).open()).encode());
          const isClosed = make.below(2) && person.documents.status.snapshot().unsent.length > 0;
          if (isClosed) await person.close();
          await person.sync();
          if (make.below(3)) person.documents.pause();
          reached.add("sent while closed", Number(isClosed));
        }),
      ];

      act(people[0], (doc) => {
        doc.assign(make.data(shape));
        doc.root.rich.insert(0, make.some(make.token, 4).join(""));
      });
      people[0].history.clear();
      await meet();
      for (const person of people) person.documents.pause();
      for (let step = 0; step < 30; step += 1, ahead += 300) {
        const person = make.of(people);
        await person.open();
        await make.of(acts)(person);
      }
      await meet();
      const [shown, data] = [factsOf(people[0].doc), JSON.stringify(people[0].doc)];
      for (const person of people) assert.equal(JSON.stringify(await person.restart()), data);
      await sleep(0);

      const reports = people.flatMap((person) => person.reports);
      const reported = tokensOf(reports.map((report) => report.written));
      // Two people may each replace a part of a mark that they see. Then neither has taken its value out of view.
      const partsOf = (fact) => written.filter((part) => part !== fact && part.startsWith(fact));
      const isReplacedInParts = (fact) => partsOf(fact).length > 0 && without(partsOf(fact), replaced).length === 0;
      const hidden = without(written, shown, replaced).filter((fact) => !isReplacedInParts(fact));
      // Of marks with different ranks, only a replica that gets one after the other knows that they were concurrent.
      const isKnown = (fact) => fact.length === 2 || people.length === 2;
      assert.deepEqual(hidden.filter((fact) => isKnown(fact) && !reported.includes(fact.slice(0, 2))), [], "lost without a report");
      for (const report of reports) {
        const [{ kind, author }, lost] = [report, without(tokensOf(report.written), tokensOf(bases.get(report)))];
        reached.add(kind);
        if (author) assert.deepEqual(lost.filter((token) => writers.get(token)?.includes(author) === false), [], `not written by ${author}`);
      }
      for (const { name, reports: heard } of people) {
        assert.deepEqual(heard.filter(({ author, local }) => author && local !== (author === name)), [], `local at ${name}`);
      }
      for (const token of hidden.filter((fact) => fact.length === 2)) {
        const isHeard = people.some((person) => person.reports.some((it) => it.local && tokensOf(it.written).includes(token)));
        reached.add(isHeard ? "told to its author" : `told only to others ${isLinked ? "over links" : "by states"}`);
      }
      reached.add("linked", Number(isLinked));
    });
  });
  reached.check();
});

/** The names of the cards around each value. */
function cardsAround(data, names = [], found = new Map()) {
  if (Object(data) !== data) for (const token of tokensOf(data)) found.set(token, names);
  else for (const part of Object.values(data)) cardsAround(part, [...names, ...tokensOf(data.name)], found);
  return found;
}

test("an edit comes back with all cards around it, whoever writes it again and whenever they went", async (context) => {
  const reached = tally(context, ["open", "closed", "reloaded", "by the remover", "nested"]);
  await forSeeds(120, async (make, seed) => {
    const card = (depth) => ({ struct: { name: "lwwRegister", part: depth ? { [make.of(["wholeList", "wholeMap", "tree"])]: card(depth - 1) } : make.of(["text", "wholeJson", "orSet", "lwwMap"]) } });
    const shape = (make.last = { struct: { x: card(1 + make.below(2)).struct.part } });
    const way = ["open", "closed", "reloaded", "by the remover"][seed % 4];
    await withPeople(["Ann", "Bob"], mapValues(shape.struct, typeOf), true, async ([ann, bob], meet) => {
      ann.doc.assign(make.data(shape));
      await meet();
      for (const person of [ann, bob]) person.documents.pause();
      const [start, mine] = [tokensOf(ann.doc), [structuredClone(ann.doc.snapshot())]];
      const leaves = placesOf(shape, mine, 0).filter(({ key }) => key === "part").filter(({ inner }) => !inner);
      if (leaves.length === 0) return;
      const { kind, around, path } = make.of(leaves);
      around.part = kind === "text" ? around.part + make.token() : kind === "orSet" ? [...around.part, make.token()] : { ...around.part, new: make.token() };
      ann.doc.assign(mine[0]);
      const [token] = without(tokensOf(ann.doc), start);
      const cards = cardsAround(ann.doc.snapshot()).get(token);

      // Bob removes the innermost card, the outermost one, or one after the other.
      const ends = path.flatMap((step, at) => (step === "part" ? at - Number(path[at - 1] === "data") : [])).toReversed();
      const removed = ends.length > 1 ? make.of([ends, ends.slice(0, 1), ends.slice(1)]) : ends;
      for (const end of removed) {
        const theirs = structuredClone(bob.doc.snapshot());
        const container = path.slice(0, end - 1).reduce((at, step) => at[step], theirs);
        if (Array.isArray(container)) container.splice(path[end - 1], 1);
        else delete container[path[end - 1]];
        bob.doc.assign(theirs);
        await bob.sync();
      }
      if (way === "closed") await ann.close();
      await ann.sync();
      await meet();
      if (way === "reloaded") await ann.restart();
      await sleep(0);
      const { doc, reports } = way === "by the remover" ? bob : ann;
      const report = reports.findLast(({ written }) => tokensOf(written).includes(token));
      assert.deepEqual([report.author, report.local], ["Ann", way !== "by the remover"]);
      doc.writeAgain(report);
      assert.deepEqual(cardsAround(doc.snapshot()).get(token), cards, way);
      reached.add(way);
      reached.add("nested", Number(removed.length > 1));
    });
  });
  reached.check();
});

const twice = (first, second) => (field, make) => (first(field, make), second(field, make));
const nodes = [..."abc"].map((data) => ({ data, children: [] }));
const moveInto = (to) => (tree) => tree.move(tree.children()[0], tree.children()[to]);
const link = (from, to) => (text, make) => text.mark(from, to, "link", make.token());
const setDay = (field, make) => field.set(make.token());
/** A type, its first content, and two edits that cannot both show. */
const RIVALS = {
  untick: [t.ewFlag(), (flag) => flag.enable(), (flag) => flag.disable(), twice((flag) => flag.disable(), (flag) => flag.enable())],
  tick: [t.dwFlag(), (flag) => flag.enable(), (flag) => flag.disable(), twice((flag) => flag.disable(), (flag) => flag.enable())],
  clear: [t.lwwRegister(), setDay, (field) => field.clear(), setDay],
  "clear of several values": [t.mvRegister(), setDay, (field) => field.clear(), setDay],
  element: [t.orSet(), (set) => set.add("a"), (set) => set.delete("a"), twice((set) => set.delete("a"), (set) => set.add("a"))],
  key: [t.wholeMap(t.text()), (map) => map.set("a", "old"), (map) => map.delete("a"), (map) => map.set("a", "new")],
  "key of JSON": [t.wholeJson(), (json) => json.setIn(["a"], { b: 1 }), (json) => json.deleteIn(["a"]), (json) => json.setIn(["a"], "new")],
  "move in a list": [t.wholeList(t.text()), (list) => list.assign([..."abc"]), (list) => list.move(0, 1), (list) => list.move(0, 2)],
  "move in a tree": [t.tree(t.text()), (tree) => tree.assign({ root: nodes }), moveInto(1), moveInto(2)],
  "part of a mark": [t.richText(), (text) => text.insert(0, "abcdef"), link(0, 4), link(2, 6)],
  "part of a mark of lower rank": [t.richText(), (text) => text.insert(0, "abcdef"), link(0, 4), twice(link(2, 6), link(2, 6))],
};

test("a move, an untick, a removal or a part of a mark that loses is reported, and can be written again", async (context) => {
  const names = Object.keys(RIVALS);
  const reached = tally(context, [...names, "told to its author"]);
  await forSeeds(16 * names.length, async (make, seed) => {
    const [name, isLinked] = [names[seed % names.length], make.below(2) === 0];
    const [type, prepare, ...edits] = RIVALS[name];
    const [schema, fieldOf] = make.of([
      [{ x: type }, ({ root }) => root.x],
      [{ x: t.wholeList(t.struct({ part: type })) }, ({ root }) => (root.x.at(0) ?? root.x.push()).part],
      [{ x: t.map(t.struct({ part: type })) }, ({ root }) => root.x.get("key").part],
    ].slice(0, name === "tick" ? 1 : 3));
    make.last = { name, isLinked, around: schema.x.kind };
    await withPeople(["Ann", "Bob"], schema, isLinked, async (people, meet) => {
      prepare(fieldOf(people[0].doc), make);
      await meet();
      if (make.below(2)) edits.reverse();
      const viewOf = ({ doc }) => JSON.stringify(bare({ it: fieldOf(doc).snapshot() }), (_, it) => (it?.marks && !it.text.includes("c") ? undefined : it));
      const meant = people.map((person, nth) => {
        person.documents.pause();
        edits[nth](fieldOf(person.doc), make);
        return viewOf(person);
      });
      await meet();
      const keyOf = (view) => (type.kind === "richText" ? tokensOf(view).join() : view);
      const lost = 1 - meant.map(keyOf).indexOf(keyOf(viewOf(people[0])));
      // Closing tells the reports that wait.
      for (const person of people) await person.close();
      const heard = people.filter(({ reports }) => reports.length > 0);
      assert.ok(heard.length > 0, "reported");
      for (const { reports } of heard) assert.deepEqual(reports.map(({ author }) => author), [people[lost].name]);
      const person = make.of(heard);
      (await person.open()).writeAgain(person.reports[0]);
      await meet();
      assert.deepEqual([keyOf(viewOf(people[1 - lost])), person.doc.conflicts()], [keyOf(meant[lost]), []]);
      reached.add(name);
      reached.add(heard.includes(people[lost]) ? "told to its author" : `told only to others ${isLinked ? "over links" : "by states"}`);
    });
  });
  reached.check();
});

test("writing an edit of JSON again brings back nothing of an earlier value at its place, and causes no report", async (context) => {
  const reached = tally(context, ["overruled", "removed"]);
  await forSeeds(200, async (make) => {
    const open = (initial) => createDoc({ schema: { x: type }, documentId: "d", initial });
    const [type, value] = [make.of([t.json, t.json, t.wholeJson])(), () => make.of([make.token(), [make.token()], { [make.of("pq")]: make.token() }])];
    const ann = open();
    ann.assign({ x: { a: make.of([[make.token()], { old: make.token() }]) } });
    const [bob, start] = [open(ann.encode()), ann.snapshot().x.a];
    const [anns, bobs] = [ann, bob].map((doc) => {
      const reports = [];
      doc.onConflict((conflict) => reports.push(conflict));
      return reports;
    });
    const replace = ({ root: { x } }, data) => (x.deleteIn(["a"]), x.setIn(["a"], data));
    if (make.below(2)) replace(ann, value());
    else ann.root.x.setIn(["a", Array.isArray(start) ? 1 : "new"], make.token());
    const meant = ann.snapshot();
    // Bob's last value is a string, so the two never share a container.
    replace(bob, Array.isArray(start) ? { p: make.token() } : [make.token()]);
    replace(bob, make.token());
    const exchange = () => (ann.merge(bob.encode()), bob.merge(ann.encode()), sleep(0));
    await exchange();
    const [doc, [report]] = make.of([[ann, anns], [bob, bobs]]);
    if (report?.replica === ann.replicaId && report.written !== undefined) {
      for (const reports of [anns, bobs]) reports.length = 0;
      doc.writeAgain(report);
      await exchange();
      assert.deepEqual([ann.snapshot(), anns, bobs, ann.conflicts()], [meant, [], [], []]);
      reached.add(report.kind);
    }
    for (const it of [ann, bob]) it.dispose();
  });
  reached.check();
});

test("a mark below a later one of the same replica is not reported when somebody else's covers both", async () => {
  const open = (initial) => createDoc({ schema: { x: t.richText() }, documentId: "d", initial });
  const mark = (doc, from, ...values) => values.forEach((value) => doc.root.x.mark(from, 6, "link", value));
  for (const [isCopy, from] of [[false, 3], [true, 3], [true, 0]]) {
    const [ann, reports] = [open(), []];
    ann.root.x.insert(0, "abcdef");
    const [bob, history] = [open(ann.encode()), ann.undo({ captureMs: 0 })];
    ann.onConflict((conflict) => reports.push(conflict));
    const hear = async () => (ann.merge(bob.encode()), await sleep(0), reports.splice(0));
    if (isCopy) {
      // Ann's undo brings Bob's hidden mark back as a copy of her own.
      mark(bob, 0, "hidden");
      mark(bob, 4, "Bob 1", "Bob 2");
      mark(ann, 0, "Ann 1", "Ann's");
      ann.writeAgain((await hear()).find(({ written }) => written.link === "Ann's"));
      history.undo();
    } else {
      mark(ann, 0, "hidden");
      mark(ann, 3, "Ann's");
    }
    mark(bob, from, "Bob 3", "Bob 4", "Bob 5", "Bob's");
    const lost = (await hear()).filter(({ local }) => local).map(({ written }) => written.link);
    assert.deepEqual(lost.filter((link) => !link.startsWith("Bob")), ["Ann's"], `${isCopy} ${from}`);
    for (const it of [ann, bob]) it.dispose();
  }
});

test("a mark is reported for the part that its own replica has not replaced", async () => {
  const open = (initial) => createDoc({ schema: { x: t.richText() }, documentId: "d", initial });
  for (const [mine, ...theirs] of [[[0, 3], [0, 6]], [[3, 6], [0, 6]], [[0, 3], [0, 4]], [[3, 6], [3, 6], [0, 2]]]) {
    const [ann, lost] = [open(), []];
    ann.root.x.insert(0, "abcdef");
    const bob = open(ann.encode());
    ann.onConflict(({ written }) => lost.push(written.link));
    ann.root.x.mark(0, 6, "link", "first");
    ann.root.x.mark(...mine, "link", "second");
    for (const range of theirs) {
      for (const link of ["Bob 1", "Bob 2", "Bob's"]) bob.root.x.mark(...range, "link", link);
      ann.merge(bob.encode());
      await sleep(0);
    }
    assert.deepEqual(lost.toSorted(), ["first", "second"], JSON.stringify([mine, theirs]));
    for (const it of [ann, bob]) it.dispose();
  }
});
