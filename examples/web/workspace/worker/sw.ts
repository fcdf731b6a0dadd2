// The service worker. It keeps the files of the application, so that it opens without a network.
declare const self: ServiceWorkerGlobalScope;
/** From `vite.config.ts`. What is under such a name never changes. */
declare const ASSETS: string[];

const urlOf = (file: string) => new URL(file, self.location.href).href;
const [PAGE, SETTINGS] = [urlOf("./"), urlOf("settings.json")];
const FILES = [PAGE, SETTINGS, ...ASSETS.map(urlOf)];
const PREFIX = `workspace ${PAGE} `;
/** Each build has a cache of its own, so an update that is cut off leaves the old one whole. */
const CACHE = PREFIX + ASSETS.join();
/** A network that takes longer counts as none. */
const PATIENCE_MS = 2_000;

self.addEventListener("install", (event) => event.waitUntil(install()));
self.addEventListener("activate", (event) => event.waitUntil(activate()));
self.addEventListener("fetch", (event) => {
  const [url] = event.request.url.split(/[?#]/);
  if (event.request.method === "GET" && FILES.includes(url)) event.respondWith(answer(url, event.request));
});

async function install() {
  const cache = await caches.open(CACHE);
  await cache.addAll(FILES.map((url) => new Request(url, { cache: "no-cache" })));
  await self.skipWaiting();
}

async function activate() {
  for (const name of await caches.keys()) if (name.startsWith(PREFIX) && name !== CACHE) await caches.delete(name);
  await self.clients.claim();
}

/** The page and the settings may have changed, so the server is asked first. */
async function answer(url: string, request: Request): Promise<Response> {
  const cache = await caches.open(CACHE);
  const kept = await cache.match(url, { ignoreVary: true });
  if (!kept) return fetch(request);
  if (url !== PAGE && url !== SETTINGS) return kept;
  const fresh = await fetch(request, { signal: AbortSignal.timeout(PATIENCE_MS) }).catch(() => undefined);
  if (!fresh || fresh.status >= 500) return kept;
  // A newer page is not kept: it names files that only the next worker has.
  if (url === SETTINGS && fresh.ok) await cache.put(url, fresh.clone()).catch(() => {});
  return fresh;
}
