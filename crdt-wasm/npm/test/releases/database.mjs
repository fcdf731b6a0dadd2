// Copies a whole IndexedDB database out of a page and into one, without knowing what it holds.

const done = (request) =>
  new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });

const isBinary = (value) => value instanceof ArrayBuffer || value instanceof Uint8Array;
const packed = (value) => (isBinary(value) ? { base64: btoa(String.fromCharCode(...new Uint8Array(value))) } : value);
const unpacked = (value) => (value.base64 ? Uint8Array.from(atob(value.base64), (letter) => letter.charCodeAt(0)) : value);

export async function dump(name) {
  const base = await done(indexedDB.open(name));
  const stores = {};
  for (const storeName of base.objectStoreNames) {
    const store = base.transaction(storeName).objectStore(storeName);
    const [keys, values] = await Promise.all([done(store.getAllKeys()), done(store.getAll())]);
    stores[storeName] = keys.map((key, at) => [packed(key), packed(values[at])]);
  }
  base.close();
  return { name, version: base.version, stores };
}

export async function restore({ name, version, stores }) {
  await done(indexedDB.deleteDatabase(name));
  const request = indexedDB.open(name, version);
  request.onupgradeneeded = () => {
    for (const [storeName, rows] of Object.entries(stores)) {
      const store = request.result.createObjectStore(storeName);
      for (const [key, value] of rows) store.put(unpacked(value), unpacked(key));
    }
  };
  (await done(request)).close();
}
