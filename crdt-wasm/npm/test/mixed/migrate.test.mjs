// A client of the last release runs a migration, along with today's. `RELEASE_CHECKOUT` is a checkout in which its package is built.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { sleep } from "../help.mjs";
import { loadCheckout, meet, stateOf } from "../releases/checkout.mjs";

const { RELEASE, RELEASE_CHECKOUT } = process.env;
assert.ok(RELEASE && RELEASE_CHECKOUT, "set RELEASE and RELEASE_CHECKOUT");
const [old, today] = [await loadCheckout(RELEASE_CHECKOUT), await loadCheckout(join(import.meta.dirname, "../../../.."))];

const from = ({ t }) => ({ todos: t.wholeList(t.lwwRegister()) });

function migrated(version, initial, runs = true) {
  const { createDoc, migrate, t } = version;
  const [doc, notices] = [createDoc({ schema: { tasks: t.wholeList(t.text()) }, documentId: "d", initial }), []];
  doc.onNotice((notice) => notices.push(notice));
  if (runs) migrate(doc, { name: "tasks", from: from(version), to: ({ todos }) => ({ tasks: todos }) });
  return Object.assign(doc, { notices });
}

/** The bytes of one document, after each of these assignments. */
function history(...lists) {
  const doc = today.createDoc({ schema: from(today), documentId: "d" });
  return lists.map((todos) => (doc.assign({ todos }), stateOf(doc)));
}

test(`equal results of ${RELEASE} and of today count once, with the edits of both`, () => {
  const [bytes] = history(["milk", "Bob"]);
  const [one, other] = [old, today].map((version) => migrated(version, bytes));
  one.root.tasks.at(0).insert(0, "oat ");
  other.root.tasks.remove(1);
  meet(one, other);
  for (const doc of [one, other]) assert.deepEqual(doc.snapshot().tasks, ["oat milk"]);
});

test(`a stale device of today leaves the work in a result of ${RELEASE} alone`, async () => {
  const [stale, newer] = history(["milk", "an obsolete thing"], ["milk"]);
  const team = migrated(old, newer);
  team.root.tasks.at(0).insert(0, "oat ");
  const [office, laptop] = [migrated(today, team.encode(), false), migrated(today, stale)];
  laptop.merge(office.encode());
  office.merge(laptop.encode());
  await sleep(0);
  for (const doc of [office, laptop]) assert.deepEqual(doc.snapshot().tasks, ["oat milk"]);
  assert.ok(laptop.notices.every(({ missed }) => !missed));
});

test(`what a result of ${RELEASE} has missed is reported`, async () => {
  const [first, second] = history(["milk"], ["milk", "pay"]);
  const [compared, late] = [0, 1].map(() => migrated(old, first));
  for (const doc of [compared, late]) doc.root.tasks.at(0).insert(0, "oat ");
  late.merge(second);
  const docs = [compared, late].map((doc) => migrated(today, doc.encode()));
  docs[0].merge(second);
  await sleep(0);
  assert.deepEqual(docs.map(({ notices }) => notices.map(({ missed }) => missed.written.todos)), [[["pay"]], [["pay"]]]);
});

test(`while ${RELEASE} migrates along, all end with the newer data, and edits in a removed result are reported`, async () => {
  const [short, long] = [["milk"], ["milk", "a long thing"]];
  for (const lists of [[short, long], [long, short]]) {
    for (const versions of [[old, today], [today, old]]) {
      for (const first of [0, 1]) {
        const [docs, reports] = [history(...lists).map((bytes, at) => migrated(versions[at], bytes)), []];
        docs[1].onConflict(({ written }) => reports.push(written));
        docs[1].root.tasks.at(0).insert(0, "oat ");
        for (let round = 0; round < 3; round++) meet(docs[first], docs[1 - first]);
        await sleep(0);
        const [story, { tasks }] = [JSON.stringify([lists, versions[0] === old, first]), docs[0].snapshot()];
        assert.deepEqual(docs[1].snapshot().tasks, tasks, story);
        assert.deepEqual(tasks.map((task) => task.replace("oat ", "")), lists[1], story);
        assert.ok(tasks[0] === "oat milk" || reports.includes("oat "), story);
      }
    }
  }
});

test(`a late device with one more old edit keeps an edited result of ${RELEASE}`, async () => {
  const [first, second] = history(["milk", "Bob"], ["milk", "Bob", "pay"]);
  const team = migrated(old, first);
  team.root.tasks.at(0).insert(0, "oat ");
  const laptop = migrated(today, second);
  laptop.merge(team.encode());
  await sleep(0);
  assert.deepEqual(laptop.snapshot().tasks, ["oat milk", "Bob"]);
  assert.ok(laptop.notices.some(({ missed }) => missed?.written.todos.includes("pay")));

  const reports = [];
  laptop.onConflict(({ written }) => reports.push(written));
  for (let round = 0; round < 3; round++) meet(team, laptop);
  await sleep(0);
  for (const doc of [team, laptop]) assert.deepEqual(doc.snapshot().tasks, ["oat milk", "Bob"]);
  assert.ok(!reports.includes("oat "));
});
