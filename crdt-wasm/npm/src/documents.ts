/** Many documents with one store and one server. */
export { type Documents, type DocumentsOptions, type DocumentsStatus, openDocuments, type Removal } from "./documents/documents.js";
export type { DocHandle } from "./documents/handle.js";
