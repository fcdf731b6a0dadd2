// The tests of the HTTP API once more, on PostgreSQL.
import { after, describe } from "node:test";

import { useStore } from "../browser/http.mjs";
import { startPostgres } from "./postgres.mjs";

const postgres = await startPostgres();
after(postgres.stop);
useStore(() => ({ CRDT_RELAY__POSTGRES__URL: postgres.create().url, CRDT_RELAY__POSTGRES__LEASE_SECONDS: "2" }));

describe("on PostgreSQL", async () => {
  for (const part of ["store", "documents", "access"]) await import(`../browser/http-${part}.test.mjs`);
});
