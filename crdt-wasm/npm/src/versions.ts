// Past versions of a document, and who wrote what.
export { authorsOf, type Passage, signIn } from "./versions/authors.js";
export { openVersions, type Retention, type Version, type Versions, type VersionsOptions } from "./versions/versions.js";
