/** The wasm of the entry `textbook`, as engines at the edge import it. */
declare const module: object;
export default module;
