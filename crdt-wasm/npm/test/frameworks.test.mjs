// What the manual shows for Svelte, Vue and Solid: the blocks as they stand there, bundled with the framework as for a page.
import assert from "node:assert/strict";
import { after, test } from "node:test";

import { build } from "esbuild";

import { make } from "./help.mjs";
import { guide } from "./manual.mjs";

const here = new URL("..", import.meta.url).pathname;

/** The block that begins with this comment, and what a page would take of the framework beside it. */
async function page(framework, beside, mode = "production") {
  const [, block] = guide("frameworks.md").match(new RegExp(`\`\`\`javascript\\n(// ${framework}[\\s\\S]*?)\`\`\``)) ?? assert.fail(`no block for ${framework}`);
  const { outputFiles } = await build({
    stdin: { contents: block + beside, resolveDir: here },
    bundle: true,
    format: "esm",
    platform: "browser",
    write: false,
    conditions: [mode],
    define: { "process.env.NODE_ENV": JSON.stringify(mode) },
  });
  return import(`data:text/javascript;base64,${Buffer.from(outputFiles[0].contents).toString("base64")}`);
}

const doc = make();
after(() => doc.dispose());
const { stock } = doc.root;

test("Svelte: a store that tells its value at once, and what it becomes", async () => {
  const { storeOf, derived } = await page("Svelte", 'export { derived } from "svelte/store";');
  const told = [];
  const twice = derived(storeOf(stock), (value) => 2 * value);
  const start = stock.snapshot();
  const stop = twice.subscribe((value) => told.push(value));
  stock.increment(3);
  stop();
  stock.increment();
  assert.deepEqual(told, [2 * start, 2 * (start + 3)]);
});

test("Vue: a reference that follows, until its scope is gone", async () => {
  const { useField, effectScope, nextTick, watchEffect } = await page("Vue", 'export { effectScope, nextTick, watchEffect } from "vue";');
  const [told, scope, start] = [[], effectScope(), stock.snapshot()];
  const value = scope.run(() => {
    const value = useField(stock);
    watchEffect(() => told.push(value.value));
    return value;
  });
  stock.increment(3);
  await nextTick();
  scope.stop();
  stock.increment();
  await nextTick();
  assert.deepEqual(told, [start, start + 3]);
  assert.equal(value.value, start + 3, "nobody listens any more");
});

for (const mode of ["production", "development"]) {
  const solid = () => page("Solid", 'export { createComponent, createRenderEffect, createRoot, flush } from "solid-js";', mode);

  test(`Solid in ${mode}: a signal that follows, until its owner is gone`, async () => {
    const { useField, createRoot, createRenderEffect, flush } = await solid();
    const [told, start] = [[], stock.snapshot()];
    const [value, dispose] = createRoot((dispose) => {
      const value = useField(stock);
      createRenderEffect(value, (count) => void told.push(count));
      return [value, dispose];
    });
    stock.increment(3);
    flush();
    dispose();
    stock.increment();
    flush();
    assert.deepEqual(told, [start, start + 3]);
    assert.equal(value(), start + 3, "nobody listens any more");
  });

  test(`Solid in ${mode}: a component may edit a field in its body`, async (context) => {
    const { useField, createComponent, createRoot, flush } = await solid();
    const start = stock.snapshot();
    function Stock() {
      const value = useField(stock);
      stock.increment();
      return value;
    }
    const value = createRoot((dispose) => {
      context.after(dispose);
      return createComponent(Stock, {});
    });
    flush();
    assert.equal(value(), start + 1);
  });
}
