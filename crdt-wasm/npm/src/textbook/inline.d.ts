/** Like `../inline.js`, with the wasm of the entry `textbook`. */
export { default } from "../inline.js";
