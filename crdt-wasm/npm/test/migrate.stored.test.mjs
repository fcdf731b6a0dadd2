// The report of a field whose migration result was replaced, in the documents of `openDocuments`.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";

import { createDoc, migrate, t } from "crdt-wasm";
import { memoryStore } from "crdt-wasm/store";

import { withPeople } from "./conflicts/people.mjs";
import { bare } from "./plain/data.mjs";
import { sleep } from "./wait.mjs";

// The old field has the name of the new one, so a reader without a schema may take one for the other.
const from = { work: t.lwwRegister(), log: t.text() };
const words = (text) => text.split(" ");
/** Each has a type, its data for the old text, an edit, and perhaps what a report has in place of a snapshot. */
const EDITS = {
  "a deletion": [t.wholeList(t.text()), words, (list) => list.remove(1)],
  "a move": [t.list(t.lwwRegister()), words, (list) => list.move(0, 2)],
  "a mark on text that both results have": [t.richText(), () => "milk tea", (text) => text.mark(0, 4, "bold", true), () => "milk tea"],
  "an emptied text": [t.text(), String, (text) => text.delete(0, 12), (text) => text || undefined],
  "a removed key": [t.wholeJson(), (text) => ({ words: words(text), text }), (json) => json.assign({ words: ["milk", "tea", "jam"] })],
};

async function syncBoth(ann, bob) {
  for (const person of [bob, bob, ann, ann, bob]) await person.sync();
}

/** How Ann's device learns that Bob's result wins. Each ends with her document open. */
const ARRIVALS = {
  "with a listener": syncBoth,
  "without a listener": syncBoth,
  "without a listener, before `migrate` is called again": async (ann, bob) => {
    await ann.close();
    await ann.open();
    await syncBoth(ann, bob);
  },
  "under a schema that lacks its field": async (ann, bob) => {
    const { schema } = ann;
    Object.assign(ann, { schema: { other: schema.other }, isListening: true });
    await ann.restart();
    await syncBoth(ann, bob);
    assert.deepEqual([ann.reports, ann.doc.conflicts()], [[], []]);
    ann.schema = schema;
  },
  "while the document is closed": async (ann, bob) => {
    await ann.close();
    await syncBoth(ann, bob);
    await ann.open();
  },
};

/** Runs a story after Ann's edited result was replaced. It gets both people, the field as she had left it, and `meet`. */
const replaced = ([type, to, edit], arrival, story, prepare = () => {}) =>
  withPeople(["Ann", "Bob"], { work: type, other: t.text() }, true, async ([ann, bob], meet) => {
    await meet();
    ann.isListening = arrival === "with a listener";
    prepare(ann);
    await ann.restart();
    const old = createDoc({ schema: from, documentId: "d" });
    const versions = [{ work: "milk tea jam" }, { work: "milk tea jam pay", log: "more old edits than Ann makes in her result" }];
    const states = versions.map((data) => (old.assign(data), old.encode()));
    for (const [{ doc, documents }, state] of [[bob, states[1]], [ann, states[0]]]) {
      documents.pause();
      doc.merge(state);
      migrate(doc, { name: "work", from, to: ({ work }) => ({ work: to(work), other: work }) });
      await sleep(3);
    }
    old.dispose();
    await ann.sync();
    ann.documents.pause();
    edit(ann.doc.root.work);
    const edited = bare(ann.doc.snapshot()).work;
    await ARRIVALS[arrival](ann, bob);
    assert.match(ann.doc.snapshot().other, /pay/, "Bob's result has won");
    ann.isListening = true;
    await story(ann, bob, edited, meet);
  });

/** Returns the reports of whole fields that a person gets after a restart. */
async function restart(person) {
  await person.quit();
  person.reports.length = 0;
  await person.open();
  await sleep(0);
  return person.reports.filter(({ kind, path }) => kind === "overruled" && path.length === 1);
}

for (const arrival of Object.keys(ARRIVALS)) {
  for (const [name, field] of Object.entries(EDITS).slice(0, arrival.endsWith("closed") ? undefined : 1)) {
    test(`${name} in a result that is replaced ${arrival} comes back after restarts`, () =>
      replaced(field, arrival, async (ann, bob, edited, meet) => {
        const [, , , asReported = (data) => data] = field;
        let reports;
        for (let opening = 0; opening < 2; opening += 1) {
          reports = await restart(ann);
          const brief = reports.map(({ path, written, shown }) => bare({ path, written, shown }));
          assert.deepEqual(brief, [bare({ path: ["work"], written: asReported(edited), shown: asReported(ann.doc.snapshot().work) })]);
        }
        ann.doc.writeAgain(reports[0]);
        await meet();
        for (const { doc } of [ann, bob]) assert.deepEqual(bare(doc.snapshot()).work, edited);
        assert.deepEqual(await restart(ann), []);
      }));
  }
}

for (const settle of ["dismiss", "writeAgain"]) {
  test(`${settle} ends the stored report of a field, even before a new listener has got it`, () =>
    replaced(EDITS["a deletion"], "while the document is closed", async (ann) => {
      ann.doc.onConflict(() => {});
      const [report, ...others] = ann.doc.conflicts();
      assert.deepEqual([report?.path, others], [["work"], []]);
      ann.doc[settle](report);
      ann.doc.root.work.remove(0);
      await sleep(0);
      assert.deepEqual([ann.doc.conflicts(), await restart(ann)], [[], []]);
    }));
}

const CLOSED = "while the document is closed";

for (const arrival of ["without a listener", CLOSED]) {
  test(`the report of a field that is larger than any value is stored ${arrival}`, () => {
    const photos = [0, 1, 2, 3].map(() => randomBytes(300_000).toString("base64"));
    const field = [t.wholeList(t.lwwRegister()), (text) => [...words(text), ...photos], (list) => list.remove(1)];
    return replaced(field, arrival, async (ann, _, edited) => {
      await restart(ann);
      const [report, ...others] = await restart(ann);
      assert.ok(report.edit.length > 1 << 20 && others.length === 0);
      ann.doc.writeAgain(report);
      assert.ok(JSON.stringify(ann.doc.snapshot().work) === JSON.stringify(edited));
      assert.deepEqual([(await restart(ann)).length, ann.doc.inside.conflicts.stored.heard.length], [0, 0]);
    });
  });

  test(`a report that was stored ${arrival} outlasts a listener whose schema lacks its field`, () =>
    replaced(EDITS["a deletion"], arrival, async (ann) => {
      const { schema } = ann;
      ann.schema = { other: schema.other };
      assert.deepEqual(await restart(ann), []);
      ann.schema = schema;
      assert.equal((await restart(ann)).length, 1);
    }));

  test(`no crash loses the report of a result that is replaced ${arrival}`, () => {
    // The catalog is the slower one to write. Each element is what a crash before one more write would leave.
    const [images, store, stored] = [[], memoryStore(), new Map()];
    const open = async (id) => {
      const kept = await store.open(id);
      const append = async (rows) => {
        if (id === "$documents") await sleep(20);
        await kept.append(rows);
        images.push(new Map(stored.set(id, await kept.load())));
      };
      return { ...kept, append };
    };
    const story = async (ann) => {
      await ann.quit();
      let crashes = 0;
      for (const image of images.splice(0)) {
        ann.store = memoryStore();
        for (const [id, pieces] of image) {
          const kept = await ann.store.open(id);
          for (const rows of pieces) await kept.append(rows);
          await kept.close();
        }
        ann.server = undefined;
        const reports = await restart(ann);
        if (ann.doc.snapshot().other.includes("pay") && ++crashes) assert.equal(reports.length, 1);
        await ann.quit();
      }
      assert.ok(crashes > 0);
    };
    return replaced(EDITS["a deletion"], arrival, story, (ann) => (ann.store = { ...store, open }));
  });
}
