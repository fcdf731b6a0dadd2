// The API of a built package as a list of facts, and what breaks between two such lists.
//
// A fact is a line `place = what is there`. Each export, member, parameter and case of a union has its own, so an addition changes
// no other line. Only what an entry reaches is listed.
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";

// TypeScript 7 has no stable interface for programs.
import ts from "typescript6";

const printer = ts.createPrinter({ removeComments: true });
const textOf = (node) => printer.printNode(ts.EmitHint.Unspecified, node, node.getSourceFile()).replace(/\s+/g, " ");
const has = (node, flag) => (ts.getCombinedModifierFlags(node) & ts.ModifierFlags[flag]) !== 0;
const isHidden = (member) => has(member, "Private") || (member.name && ts.isPrivateIdentifier(member.name));
const isCase = (type) => ts.isTypeLiteralNode(type) || (ts.isLiteralTypeNode(type) && ts.isStringLiteral(type.literal));

/** Walks declarations. In all methods, `given` says whether the user makes the value, and the package takes it. */
class Api {
  facts = new Map();
  /** Places that a user has to fill, each with the place that it is part of. */
  demands = new Map();
  #names = new Map();
  /** One walk for each declaration that was reached. They run in turn, as declarations refer to each other. */
  #walks = new Map();
  #checker;
  #dist;

  constructor(folder) {
    const { exports, engines } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    const files = Object.values(exports).flatMap(({ types }) => (types ? join(folder, types) : []));
    const program = ts.createProgram(files, { module: ts.ModuleKind.NodeNext, lib: ["lib.es2015.d.ts"], types: [] });
    [this.#checker, this.#dist] = [program.getTypeChecker(), resolve(folder, "dist")];
    this.facts.set("engine node", engines.node);
    for (const [path, conditions] of Object.entries(exports)) {
      const entry = path.replace(".", "crdt-wasm");
      this.facts.set(entry, "entry");
      if (!conditions.types) continue;
      for (const condition of Object.keys(conditions)) this.facts.set(`${entry} for ${condition}`, "condition");
      const module = this.#checker.getSymbolAtLocation(program.getSourceFile(join(folder, conditions.types)));
      for (const symbol of this.#checker.getExportsOfModule(module)) {
        this.facts.set(`${entry} exports ${symbol.name}`, this.#symbol(symbol, false));
        const isValue = this.#target(symbol).flags & ts.SymbolFlags.Value && !symbol.declarations.some(ts.isTypeOnlyExportDeclaration);
        if (isValue) this.facts.set(`${entry} exports ${symbol.name} at run time`, "yes");
      }
    }
    for (const walk of this.#walks.values()) walk();
  }

  #target(symbol) {
    return symbol.flags & ts.SymbolFlags.Alias ? this.#checker.getAliasedSymbol(symbol) : symbol;
  }

  #ours({ declarations = [] }) {
    return declarations.filter((node) => resolve(node.getSourceFile().fileName).startsWith(this.#dist));
  }

  /** Lists a declaration of the package, and returns its place. A second one with the same name gets a prime. */
  #symbol(alias, given) {
    const symbol = this.#target(alias);
    const nodes = this.#ours(symbol).filter((node) => !ts.isTypeParameterDeclaration(node));
    if (nodes.length === 0) return symbol.name;
    // The entry `textbook` uses names of the engine again, and must not take their places.
    const isOfTextbook = resolve(nodes[0].getSourceFile().fileName).startsWith(join(this.#dist, "textbook"));
    let place = isOfTextbook ? `textbook/${symbol.name}` : symbol.name;
    while ((this.#names.get(place) ?? symbol) !== symbol) place += "'";
    this.#names.set(place, symbol);
    const walk = (node, at) => {
      if (node.members) this.#object(place, symbol, node, given && !ts.isClassDeclaration(node));
      else this.#declared(at === 0 ? place : `${place}#${at}`, node, given);
    };
    this.#walks.set(`${place} ${given}`, () => nodes.forEach(walk));
    return place;
  }

  #object(place, symbol, node, given) {
    this.facts.set(place, "object");
    this.#typeParameters(place, node);
    for (const base of node.heritageClauses?.flatMap(({ types }) => types) ?? []) {
      // Inherited members are listed below. This line says what their type parameters stand for.
      this.#type(`${place} extends ${textOf(base.expression)}`, base, given);
    }
    const inherited = this.#checker.getDeclaredTypeOfSymbol(symbol).getProperties().flatMap((member) => this.#ours(member));
    this.#members(place, new Set([...node.members, ...inherited]), given);
  }

  #members(owner, members, given) {
    const names = [];
    for (const member of members) {
      if (isHidden(member)) continue;
      const unnamed = ts.isIndexSignatureDeclaration(member) ? "[index]" : ts.isCallSignatureDeclaration(member) ? "[call]" : "[new]";
      const name = (has(member, "Static") ? "static " : "") + (member.name ? textOf(member.name) : unnamed);
      const overload = names.filter((other) => other === name).length;
      names.push(name);
      const place = `${owner}.${name}${overload ? `#${overload}` : ""}`;
      this.#declared(place, member, given);
      if (given && !member.questionToken) this.demands.set(place, owner);
    }
  }

  #declared(place, node, given) {
    const isGetter = ts.isGetAccessor(node);
    this.#typeParameters(place, node);
    if (node.parameters && !isGetter) this.#function(place, node, given);
    else this.#type(place, node.type ?? node.initializer, given);
    const marks = [node.questionToken && "optional", node.dotDotDotToken && "rest", (isGetter || has(node, "Readonly")) && "readonly"];
    this.facts.set(place, [...marks.filter(Boolean), this.facts.get(place)].join(" "));
  }

  #typeParameters(owner, { typeParameters = [] }) {
    typeParameters.forEach((parameter, at) => {
      this.#type(`${owner}<${at}>`, parameter, false);
      if (!parameter.default) this.demands.set(`${owner}<${at}>`, owner);
    });
  }

  #function(place, { parameters, type }, given) {
    this.facts.set(place, "function");
    parameters.forEach((parameter, at) => {
      this.#declared(`${place}(${at})`, parameter, !given);
      if (!parameter.questionToken && !parameter.dotDotDotToken) this.demands.set(`${place}(${at})`, place);
    });
    if (type) this.#type(`${place}()`, type, given);
  }

  #type(place, type, given) {
    if (ts.isParenthesizedTypeNode(type)) return this.#type(place, type.type, given);
    if (ts.isFunctionTypeNode(type)) return this.#declared(place, type, given);
    if (ts.isTypeLiteralNode(type)) {
      this.facts.set(place, "object");
      this.#members(place, type.members, given);
    } else if (ts.isIntersectionTypeNode(type)) {
      this.facts.set(place, `all of ${type.types.length}`);
      type.types.forEach((part, at) => this.#type(`${place}&${at}`, part, given));
    } else if (ts.isUnionTypeNode(type) && type.types.every(isCase)) {
      this.facts.set(place, "one of");
      for (const part of type.types) this.#type(`${place}|${textOf(part.members?.[0] ?? part).replace(/readonly |;/g, "")}`, part, given);
    } else {
      this.facts.set(place, textOf(type));
      this.#follow(type, given);
    }
  }

  /** Lists what a type refers to. */
  #follow(node, given) {
    const name = node.typeName ?? node.exprName ?? node.qualifier ?? (ts.isExpressionWithTypeArguments(node) && node.expression);
    const symbol = name && this.#checker.getSymbolAtLocation(name);
    if (symbol) this.#symbol(symbol, given);
    ts.forEachChild(node, (child) => this.#follow(child, ts.isParameter(child) ? !given : given));
  }
}

/** The API of the built package in a folder. */
export const apiOf = (folder) => new Api(folder);

/** The text of `api.txt`. */
export const reportOf = ({ facts }) => Array.from(facts, ([place, what]) => `${place} = ${what}\n`).sort().join("");

/** What can break a program that was written against a report: facts that are gone or changed, and new demands. */
export function breaks(report, { facts, demands }) {
  const before = new Map(report.trim().split("\n").map((line) => line.match(/^(.*?) = (.*)$/).slice(1)));
  const changed = [...before].filter(([place, what]) => facts.get(place) !== what);
  const demanded = [...demands].filter(([place, owner]) => !before.has(place) && before.has(owner));
  return [
    ...changed.map(([place]) => (facts.has(place) ? `${place} is now ${facts.get(place)}` : `${place} is gone`)),
    ...demanded.map(([place]) => `${place} is new and required`),
  ].sort();
}
