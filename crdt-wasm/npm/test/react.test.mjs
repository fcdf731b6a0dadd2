// The React binding: on a server, in a tree that is updated, and with selectors that make new objects.
import assert from "node:assert/strict";
import { test } from "node:test";

import { act, createElement, StrictMode, useState } from "react";
import { renderToString } from "react-dom/server";

import { createDoc, t } from "crdt-wasm";
import { useField, useRead } from "crdt-wasm/react";
import { make } from "./help.mjs";

function Stock({ doc }) {
  const stock = useField(doc.root.stock);
  const { names } = useField(doc, pick);
  return createElement("p", null, `${stock} ${names.join()}`);
}
const pick = ({ tags }) => ({ names: tags.map((tag) => tag.toUpperCase()) });

test("a server renders what the document holds", () => {
  const doc = make();
  doc.root.stock.increment(3);
  doc.root.tags.add("a");
  const other = make({ initial: doc.encode() });
  assert.equal(renderToString(createElement(StrictMode, null, createElement(Stock, { doc: other }))), "<p>3 A</p>");
});

test("a server renders what is there before it has asked anybody, and says so", () => {
  const doc = make();
  doc.root.stock.increment(3);
  const Read = () => {
    const { value, met, achieved, ageMs } = useRead(make({ initial: doc.encode() }), "quorum", { within: 300 }, ({ stock }) => stock);
    return `${value} ${met} ${achieved} ${ageMs}`;
  };
  assert.equal(renderToString(createElement(Read)), "3 false eventual null");
});

test("an edit of one item of a list draws that item alone, and a move draws the new order", async () => {
  await import("./rich/dom.mjs");
  globalThis.IS_REACT_ACT_ENVIRONMENT = true;
  const { createRoot } = await import("react-dom/client");
  const { cards } = createDoc({ schema: { cards: t.wholeList(t.struct({ title: t.lwwRegister() })) }, documentId: "board" }).root;
  cards.assign(["a", "b", "c"].map((title) => ({ title })));
  const drawn = [];
  function Card({ id }) {
    const { title } = useField(cards.get(id));
    drawn.push(title);
    return title;
  }
  const Board = () => useField(cards, () => cards.ids()).map((id) => createElement(Card, { key: id, id }));
  const element = document.createElement("div");
  const root = createRoot(element);
  await act(async () => root.render(createElement(Board)));
  drawn.length = 0;
  await act(async () => cards.at(1).title.set("x"));
  assert.deepEqual([drawn, element.textContent], [["x"], "axc"]);
  await act(async () => cards.move(2, 0));
  assert.equal(element.textContent, "cax");
  const Titles = () => useField(cards, () => [...cards]).map(({ title }) => title.value).join("");
  await act(async () => root.render(createElement(Titles)));
  await act(async () => cards.at(0).title.set("y"));
  assert.equal(element.textContent, "yax", "a component that selects the item objects reads them again");
  await act(async () => root.unmount());
});
