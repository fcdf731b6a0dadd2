/** Like `./inline.js`, with the wasm that is compiled for speed. */
export { default } from "../inline.js";
