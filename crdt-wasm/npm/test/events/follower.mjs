// Builds the data of a document from its changes alone, as a program with a model of its own does.
import { spellData } from "./transcript.mjs";

const newPlace = () => ({ value: undefined, members: [], below: new Map() });
const isEmpty = (value) => value === undefined || value === false || value === 0n || value === "";

export class Follower {
  /** What was wrong with the changes so far. */
  faults = [];
  #root = newPlace();

  /** The document must be empty, unless `earlier` has followed it so far. */
  constructor(doc, earlier) {
    this.#root = earlier?.#root ?? this.#root;
    doc.onChange(({ changes }) => this.#follow(changes));
  }

  /** A line for each place that is not empty. */
  lines(place = this.#root, path = "") {
    const own = [];
    if (!isEmpty(place.value)) own.push(`${path} = ${spellData(place.value)}`);
    if (place.members.length > 0) own.push(`${path} has ${place.isOrdered ? place.members : place.members.toSorted()}`);
    return [...own, ...[...place.below].flatMap(([name, inner]) => this.lines(inner, `${path}/${name}`))].sort();
  }

  #at(path) {
    return path.reduce((place, name) => place.below.getOrInsertComputed(spellData(name), newPlace), this.#root);
  }

  #follow(changes) {
    for (const change of changes) this.#apply(this.#at(change.path), change);

    // Nothing has to say that the data in a removed item or key is gone.
    for (const { kind, path, removed = [] } of changes) {
      if (kind !== "set") for (const name of removed) this.#at(path).below.delete(spellData(name));
    }
  }

  #apply(place, change) {
    const expect = (holds) => holds || this.faults.push(`${spellData(change)} does not fit ${spellData([place.value, place.members])}`);
    switch (change.kind) {
      case "counter":
        place.value = (place.value ?? 0n) + BigInt(change.by);
        break;
      case "flag":
        place.value = change.value;
        break;
      case "register":
        place.value = change.after === undefined ? undefined : [change.after];
        break;
      case "text":
        place.value = spliced(place.value ?? "", change.splices);
        break;
      case "richText":
        break;
      case "list":
        place.isOrdered ||= change.steps.some(({ action }) => action === "insert");
        for (const { action, index, id } of change.steps) {
          if (action === "remove") expect(place.members.splice(index, 1)[0] === spellData(id));
          else if (expect(index <= place.members.length)) place.members.splice(index, 0, spellData(id));
        }
        break;
      default: {
        const members = new Set(place.members);
        for (const member of change.removed) expect(members.delete(spellData(member)));
        for (const member of change.added) expect(members.size < members.add(spellData(member)).size);
        place.members = [...members];
        // An object of JSON may stand where an array stood.
        if (change.added.length > 0) place.isOrdered = false;
      }
    }
  }
}

function spliced(text, splices) {
  let result = "";
  let at = 0;
  for (const { retain = 0, insert = "", delete: gone = 0 } of splices) {
    result += text.slice(at, at + retain) + insert;
    at += retain + gone;
  }
  return result + text.slice(at);
}
