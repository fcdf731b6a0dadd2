import { defineConfig, type Plugin } from "vite";

/** Tells the service worker the names of the built files. They change with their contents, and then so does the worker. */
const listFiles: Plugin = {
  name: "list-files",
  enforce: "post",
  generateBundle(_, bundle) {
    const assets = Object.keys(bundle).filter((name) => name.startsWith("assets/"));
    const worker = bundle["sw.js"];
    if (worker.type === "chunk") worker.code = `const ASSETS = ${JSON.stringify(assets)};\n${worker.code}`;
  },
};

export default defineConfig({
  plugins: [listFiles],
  build: {
    rolldownOptions: {
      // Libraries say "use client" for React's server components, and this app has none.
      checks: { moduleLevelDirective: false },
      input: { index: "index.html", sw: "worker/sw.ts" },
      output: { entryFileNames: ({ name }) => (name === "sw" ? "sw.js" : "assets/[name]-[hash].js") },
    },
  },
});
