import { connect } from "crdt-wasm";
import { broadcast, webSocket } from "crdt-wasm/connect";

import { addCard, board, cards, cardsIn, COLUMNS, moveCard } from "./board.js";

const DRAGGED = "application/x-card";
const copyOf = (template) => document.getElementById(template).content.firstElementChild.cloneNode(true);

/** Adds a column to the page, and returns its list. */
function makeColumn(column) {
  const section = document.querySelector("main").appendChild(copyOf("column"));
  const [heading, list, input] = section.querySelectorAll("h2, ol, input");
  heading.textContent = column;
  input.ariaLabel = `New card in ${column}`;
  section.onsubmit = (event) => {
    event.preventDefault();
    if (input.value.trim()) addCard(column, input.value.trim());
    input.value = "";
  };
  section.ondragenter = section.ondragover = (event) => {
    if (event.dataTransfer.types.includes(DRAGGED)) event.preventDefault();
  };
  section.ondrop = (event) => {
    const id = event.dataTransfer.getData(DRAGGED);
    const isBelow = (item) => item.id !== id && item.getBoundingClientRect().top + item.offsetHeight / 2 > event.clientY;
    if (id) moveCard(id, column, [...list.children].find(isBelow)?.id);
  };
  return list;
}

function makeCard({ id, title }) {
  const item = Object.assign(copyOf("card"), { id });
  item.querySelector("span").textContent = title.value;
  Object.assign(item.querySelector("button"), { ariaLabel: `Remove ${title.value}`, onclick: () => cards.remove(id) });
  item.ondragstart = (event) => event.dataTransfer.setData(DRAGGED, id);
  item.onkeydown = (event) => {
    if (!event.key.startsWith("Arrow") || event.altKey || event.metaKey) return;
    event.preventDefault();
    moveByKey(item, event.key);
  };
  return item;
}

function moveByKey(item, key) {
  const { id, previousElementSibling: above, nextElementSibling: below } = item;
  const { title, column } = cards.get(id);
  const at = COLUMNS.indexOf(column.value);
  if (key === "ArrowUp" && above) moveCard(id, column.value, above.id);
  if (key === "ArrowDown" && below) moveCard(id, column.value, below.nextElementSibling?.id);
  if (key === "ArrowLeft" && at > 0) moveCard(id, COLUMNS[at - 1]);
  if (key === "ArrowRight" && at < COLUMNS.length - 1) moveCard(id, COLUMNS[at + 1]);
  const place = [...item.parentElement.children].indexOf(item) + 1;
  document.getElementById("moved").textContent = `“${title.value}” is card ${place} in ${column.value}.`;
}

const lists = COLUMNS.map(makeColumn);

/** Each card keeps its element and the focus, whoever moves it. */
function draw() {
  const focused = document.activeElement;
  const items = COLUMNS.map((column) => cardsIn(column).map((card) => document.getElementById(card.id) ?? makeCard(card)));
  lists.forEach((list, at) => list.replaceChildren(...items[at]));
  focused.focus({ preventScroll: true });
}
cards.subscribe(draw);
draw();

const showStatus = () => (document.getElementById("storage").textContent = board.status.snapshot().storage);
board.status.subscribe(showStatus);
showStatus();

// `?relay=ws://127.0.0.1:8787` in the address links with a server, too: `crdt-relay`.
const relay = new URLSearchParams(location.search).get("relay");
const online = document.getElementById("online");
let links = [];
online.onchange = () => {
  for (const link of links) link.close();
  links = online.checked ? [broadcast(), ...(relay ? [webSocket(relay)] : [])].map((to) => connect(board, to)) : [];
};
online.onchange();
