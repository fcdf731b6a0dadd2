// Past versions of a document, and who wrote what.
export { authorsOf, type Passage, signIn } from "./versions/authors.js";
export { openVersions, type Retention, type VersionsOptions } from "./versions/local.js";
export { relayVersions, type RelayVersionsOptions } from "./versions/relay.js";
export type { Version, Versions } from "./versions/versions.js";
export type { Erased } from "./versions/versions.js";
