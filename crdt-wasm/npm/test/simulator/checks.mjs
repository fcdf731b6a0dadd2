// The promises of the package, held against what the simulated disks and sockets really have.
import { lacking } from "./data.mjs";

/** What holds at every moment between two edits. */
export function checkNow(tab, status) {
  const { world, written, device: { disk } } = tab;
  const unsent = lacking(written, world.server.disk.letters);
  world.expect("unacked misses no edit", status.unacked >= unsent.length, true, status);
  if (status.server === "synced") world.expect("synced means that the server has it", unsent, []);
  if (status.storage === "saved") world.expect("saved means stored", lacking(written, disk.letters), []);
  world.reached.add(`server ${status.server}`).add(`storage ${status.storage}`);
}

/** What holds whenever no code of the package runs. */
export function checkBetween(tab) {
  const { world, heard, doc, letters } = tab;
  const [snapshot, status] = [doc.snapshot(), doc.status.snapshot()];
  checkNow(tab, status);
  world.expect("listeners hear every status", heard.status, status);
  world.expect("subscribe hears every edit", heard.snapshot, snapshot);
  world.expect("onChange hears every edit once", heard.set.toSorted(), snapshot.set);
  world.expect("onSplice hears every edit in order", heard.text, snapshot.text);
  const unstored = lacking(letters, new Set(tab.written)).filter((letter) => world.homes.get(letter).disk?.letters.has(letter) === false);
  world.expect("only stored edits are sent", unstored, []);
  world.expect("no id is used twice", heard.notices.filter((kind) => ["duplicateId", "diverged", "replicaChanged", "contested"].includes(kind)), []);
  if (status.server === "refused") world.expect("trouble brings a notice", heard.notices.includes("refused"), true);
  if (status.storage === "failed") world.expect("trouble brings a notice", heard.notices.includes("storageFailed"), true);
}

/** What holds for a tab with a sound store, once all has come to rest. */
export function checkAtRest(tab) {
  const { world, device, doc, letters } = tab;
  const { server } = world;
  const status = doc.status.snapshot();
  const isLinked = [...server.sockets].some((socket) => socket.tab === tab && socket.isAdmitted && !socket.isSilent);
  const canLink = tab.link !== undefined && server.doc !== undefined && device.line === "up" && device.token === "right";
  const partners = [...tab.neighbours, ...world.pairs.filter((pair) => pair.includes(tab)).flat()].filter(({ isWell }) => isWell);

  for (const other of partners) world.expect("every edit crosses every link", lacking(letters, other.letters), []);
  if (isLinked || canLink) world.expect("every edit crosses every link", letters, server.disk.letters, "with the server");
  const left = tab.inherited.filter((letter) => device.disk.letters.has(letter));
  world.expect("a tab takes over what another one left", lacking(left, letters), []);

  world.expect("server follows the socket", [status.server === "synced", status.server === "none"], [isLinked || canLink, !tab.link], status);
  world.expect("saving comes to an end", [status.storage, status.unsaved], [device.disk ? "saved" : "memory", 0]);
  world.expect("until sees every status", [...tab.waits].filter((holds) => holds()).length, 0);

  // A letter that came round through another device says nothing of where it was written.
  const local = device.disk ? [...letters].filter((letter) => world.homes.get(letter) === device) : tab.written.slice();
  const unsent = lacking(world.pairs.length > 0 ? tab.written : local, server.disk.letters);
  world.expect("unacked counts the edits of other tabs", status.unacked >= unsent.length, true, status);
  if (isLinked) device.acks.push({ tab, letters: local, isStored: true });
  const acked = device.acks.filter((ack) => ack.isStored || (!ack.tab.metFault && (ack.tab.neighbours.includes(tab) || ack.tab.next === tab)));
  const doubtful = lacking(local, new Set(acked.flatMap((ack) => ack.letters)));
  world.expect("unacked forgets no confirmation", status.unacked <= doubtful.length, true, status);
  if (status.unacked > tab.written.length) world.reached.add("unacked edits of others");

  if (device.hasDeltas) checkDeltas(tab);
}

/** Each delta builds on edits of others, and those on earlier deltas. So this looks for the letters in the bytes. */
function checkDeltas({ world, heard, written }) {
  const bytes = Buffer.concat(heard.deltas);
  world.expect("onDelta hears every own edit", written.filter((letter) => !bytes.includes(letter)), []);
}
