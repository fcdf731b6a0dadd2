// The status page. It is typed in comments, as Cargo builds the relay without a compiler for TypeScript.
// Clients choose names and content, so these only ever become text. The token stays in memory.
"use strict";

/** @typedef {{ id: string, name: string | null }} Named */
/** @typedef {"store_lag_ms" | "worker_lag_ms" | "connections"} Series */
/** @typedef {Record<Series, number> & { time: string }} Sample */
/** @typedef {{ problem: string | null, warnings: string[], refused: Record<string, number>, connections: number, documents_kept: number | null, documents_open: number }} Status */
/** @typedef {{ account_bytes: number | null, used_bytes: number }} Memory */

const REFRESH_MS = 2_000;
const SHOWN_MAX = 200_000;

const one = (/** @type {string} */ selector) => /** @type {HTMLInputElement} */ (document.querySelector(selector));

let token = "";
let timer = 0;
let clientsShown = "";
let chosen = "";

async function get(/** @type {string} */ path) {
  const response = await fetch(`v1/${path}`, { headers: { authorization: `Bearer ${token}` }, signal: AbortSignal.timeout(30_000) });
  if (response.status === 401) {
    token = "";
    showMain(false);
  }
  const body = await response.json();
  if (!response.ok) throw new Error(body.detail);
  return body;
}

function showMain(/** @type {boolean} */ isSignedIn) {
  one("#main").hidden = one("#summary").hidden = !isSignedIn;
  one("#login").hidden = isSignedIn;
}

function complain(/** @type {Error} */ error) {
  one("#problem").textContent = error.message;
}

function row(/** @type {Named} */ named, /** @type {(string | number | Date | null)[]} */ ...cells) {
  const [line, button] = [document.createElement("tr"), document.createElement("button")];
  button.textContent = named.name ?? named.id;
  button.addEventListener("click", () => showContent(named));
  for (const cell of [button, ...cells.map((value) => value?.toLocaleString() ?? "?")]) line.insertCell().append(cell);
  return line;
}

async function showContent(/** @type {Named} */ { id, name }) {
  chosen = id;
  one("#shown").textContent = name ?? id;
  one("#content").textContent = "Loading…";
  const text = await get(`documents/${id}?by=id`).then(({ data }) => JSON.stringify(data, null, 2), String);
  if (chosen !== id) return;
  one("#content").textContent = text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}\n… and ${text.length - SHOWN_MAX} more characters` : text;
  one("#shown").parentElement?.scrollIntoView({ block: "nearest" });
}

async function showDocuments(/** @type {Record<string, string>} */ query) {
  /** @type {{ documents: (Named & { bytes: number | null, changed: string | null })[], next: string | null }} */
  const { documents, next } = await get(`documents?${new URLSearchParams(query)}`);
  one("#documents").replaceChildren(...documents.map((kept) => row(kept, kept.bytes, kept.changed && new Date(kept.changed))));
  one("#more").hidden = next === null;
  one("#more").onclick = () => showDocuments({ ...query, after: next ?? "" }).catch(complain);
}

function draw(/** @type {Series} */ series, /** @type {Sample[]} */ samples) {
  if (!samples[0]) return;
  const values = samples.map((sample) => sample[series]);
  const peak = Math.max(...values);
  const points = values.map((value, at) => `${(100 * at) / (values.length - 1 || 1)},${100 - (100 * value) / (peak || 1)}`);
  one(`#${series} polyline`).setAttribute("points", points.join(" "));
  const [now, most] = [values.at(-1), peak].map((value) => value?.toLocaleString(undefined, { maximumFractionDigits: 1 }));
  one(`#${series} p`).textContent = `now ${now} · peak ${most} since ${new Date(samples[0].time).toLocaleTimeString()}`;
}

function relayRow(/** @type {{ address: string, status: Status | null }} */ { address, status }) {
  const state = status ? [status.problem ?? "ready", ...status.warnings].join("; ") : "no answer";
  const refused = Object.entries(status?.refused ?? {}).map(([reason, count]) => `${reason}: ${count}`);
  const line = document.createElement("tr");
  for (const cell of [address, state, status?.connections, status?.documents_open, refused.join(", ")]) line.insertCell().append(cell?.toLocaleString() ?? "?");
  return line;
}

async function showStatus() {
  /** @type {Status & { memory: Memory, relays: { address: string, status: Status | null }[], clients: (Named & { writers: number, readers: number })[], samples: Sample[] }} */
  const status = await get("status");
  const { problem, documents_kept: kept, documents_open: open, clients, samples, relays } = status;
  one("#relays").replaceChildren(...[{ address: "this one", status }, ...relays].map(relayRow));
  showMain(true);
  one("#problem").textContent = problem;
  const [used, account] = [status.memory.used_bytes, status.memory.account_bytes].map((bytes) => (bytes === null ? "?" : Math.round(bytes / 2 ** 20)));
  one("#summary").textContent = `${problem ? "not ready" : "ready"} · memory: ${used} of ${account} MiB · documents: ${kept ?? "?"} stored, ${open} open`;
  for (const series of /** @type {const} */ (["store_lag_ms", "worker_lag_ms", "connections"])) draw(series, samples);
  // New rows would lose the focus.
  if (clientsShown === JSON.stringify(clients)) return;
  clientsShown = JSON.stringify(clients);
  one("#clients").replaceChildren(...clients.map((room) => row(room, room.writers, room.readers)));
}

async function refresh() {
  if (!token) return;
  await showStatus().catch(complain);
  clearTimeout(timer);
  timer = setTimeout(refresh, REFRESH_MS);
}

one("#login").addEventListener("submit", async (event) => {
  event.preventDefault();
  token = one("#token").value.trim();
  one("#token").value = "";
  await refresh();
  if (token) one("#search button").click();
});

one("#search").addEventListener("submit", (event) => {
  event.preventDefault();
  showDocuments({ prefix: one("#prefix").value }).catch(complain);
});
