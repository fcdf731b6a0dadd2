// The migration that each release runs. It fills a text, whole JSON and a whole list from registers.
import { documentId } from "./sample.mjs";

const oldSchema = (t) => ({ title: t.lwwRegister(), tasks: t.lwwRegister() });

export const openOld = ({ createDoc, t }, initial) => createDoc({ schema: oldSchema(t), documentId, initial });

export const openNew = ({ createDoc, t }, initial) => createDoc({ schema: { title: t.text(), tasks: t.wholeList(t.text()), view: t.wholeJson() }, documentId, initial });

/** Returns whether it wrote something. */
export const runMigration = ({ migrate, t }, doc) =>
  migrate(doc, { name: "registers as texts", from: oldSchema(t), to: ({ title, tasks }) => ({ title, tasks, view: { size: [800, 600], tasks: tasks.length } }) });
