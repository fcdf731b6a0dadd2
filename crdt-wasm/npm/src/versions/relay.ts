// Versions at a relay, through its HTTP API.
import type { Bytes } from "../base/bytes.js";
import { CrdtError, type CrdtErrorCode } from "../base/errors.js";
import type { Doc } from "../document/doc.js";
import type { Base } from "../fields/base.js";
import type { Schema } from "../fields/schema.js";
import { type Archive, type Version, Versions } from "./versions.js";

/** Options of {@link relayVersions}. */
export interface RelayVersionsOptions {
  /** The relay, such as `wss://relay.example`, without the name of a document. */
  url: string;
  /** As for `webSocket`. A function is called for each request. */
  token?: string | (() => string | Promise<string>);
}

/**
 * The versions that a relay keeps of a document, for all of its users. The relay needs the tables `[api]` and `[versions]`.
 *
 * `save` and `erase` first wait until the relay has this replica's edits, and reject with `NOT_YET` after five seconds. All methods
 * reject with `UNAUTHORIZED` if the token does not permit them, and with `STORAGE` if the relay is out of reach.
 */
export function relayVersions<S extends Schema>(doc: Doc<S>, options: RelayVersionsOptions): Versions<S> {
  if (!/^(ws|http)s?:\/\/[^?#]+$/.test(options?.url)) throw new CrdtError("BAD_VALUE", "relayVersions needs the url of a relay, without a query");
  return new Versions(doc, new AtRelay(doc, options));
}

interface Answer {
  readonly ok: boolean;
  readonly status: number;
  json(): Promise<unknown>;
  arrayBuffer(): Promise<ArrayBuffer>;
}

declare function fetch(url: string, options: object): Promise<Answer>;
declare const AbortSignal: { timeout(ms: number): unknown };

type Listed = Omit<Version, "name" | "time"> & { name: string | null; time: string };

const WITHIN_MS = 60_000;
/** With the first, the bytes of a version come with a checksum. */
const ACCEPT = "application/vnd.crdt.checked, */*";

/** By the relay's code, or else by the status. */
const CODES: Partial<Record<string, CrdtErrorCode>> = {
  versions_damaged: "BAD_BYTES",
  versions_newer: "UNSUPPORTED_FORMAT",
  not_yet: "NOT_YET",
  not_found: "OUT_OF_RANGE",
  no_version: "OUT_OF_RANGE",
  400: "BAD_VALUE",
  401: "UNAUTHORIZED",
  403: "UNAUTHORIZED",
  409: "OUT_OF_RANGE",
  410: "UNAUTHORIZED",
  413: "TOO_LARGE",
};

class AtRelay<S extends Schema> implements Archive {
  readonly #doc: Doc<S>;
  readonly #options: RelayVersionsOptions;

  constructor(doc: Doc<S>, options: RelayVersionsOptions) {
    this.#doc = doc;
    this.#options = options;
  }

  async save(name: string | undefined): Promise<Version> {
    return versionOf((await this.#post("", { name })) as Listed);
  }

  async list(): Promise<readonly Version[]> {
    const found = await this.#ask("GET", "", (answer) => answer.json()).catch(ifAbsent({ versions: [] }));
    return (found as { versions: Listed[] }).versions.map(versionOf);
  }

  async encode(id: number): Promise<Bytes> {
    return new Uint8Array(await this.#ask("GET", `/${id}?format=bytes`, (answer) => answer.arrayBuffer()));
  }

  delete(id: number): Promise<boolean> {
    return this.#ask("DELETE", `/${id}`, async () => true).catch(ifAbsent(false));
  }

  async erase(place: Base<unknown>, force: boolean): Promise<void> {
    await this.#post("/erase", { path: storedPath(place), force });
  }

  /** The session makes the relay wait for all that is here. */
  async #post(path: string, body: object): Promise<unknown> {
    const { token } = await this.#doc.readAt("eventual", { within: WITHIN_MS }, () => {});
    return this.#ask("POST", `${path}?session=${encodeURIComponent(token)}`, (answer) => answer.json(), body);
  }

  async #ask<R>(method: string, path: string, read: (answer: Answer) => Promise<R>, body?: object): Promise<R> {
    if (this.#doc.inside.core.closed) throw new CrdtError("DISPOSED", "the document was disposed");
    const { url, token } = this.#options;
    const word = typeof token === "function" ? await token() : token;
    const headers = { accept: ACCEPT, "content-type": "application/json", ...(word && { authorization: `Bearer ${word}` }) };
    const address = `${url.replace(/^ws/, "http").replace(/\/$/, "")}/v1/documents/${pathOf(this.#doc.documentId, path)}`;
    try {
      const answer = await fetch(address, { method, headers, body: JSON.stringify(body), signal: AbortSignal.timeout(WITHIN_MS) });
      if (answer.ok) return await read(answer);
      const { code, detail } = (await answer.json()) as { code: string; detail: string };
      throw new CrdtError(CODES[code] ?? CODES[answer.status] ?? "STORAGE", detail);
    } catch (cause) {
      throw CrdtError.is(cause) ? cause : new CrdtError("STORAGE", "the relay is out of reach, lacks [api], or does not permit this origin", { cause });
    }
  }
}

/** The name goes into the query, as a proxy may decode a slash in a path, and resolve dots. */
function pathOf(name: string, below: string): string {
  return `-/versions${below}${below.includes("?") ? "&" : "?"}name=${encodeURIComponent(name)}`;
}

function ifAbsent<R>(answer: R): (error: unknown) => R | Promise<never> {
  return (error) => (CrdtError.is(error) && error.code === "OUT_OF_RANGE" ? answer : Promise.reject(error));
}

function versionOf({ id, name, time, authors }: Listed): Version {
  return Object.freeze({ id, name: name ?? undefined, time: Date.parse(time), authors });
}

/** A field may be stored under another name than the schema gives it. */
function storedPath({ up, type, name }: Base<unknown>): unknown[] {
  return up ? [...storedPath(up), up.type.fields ? (type.key ?? name) : name] : [];
}
