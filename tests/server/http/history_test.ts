import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { HttpCluster } from "./service.ts";

systemTest("/history lists versions in pages, and a 410 of /changes names the same start", async () => {
  await using http = await HttpCluster.start();
  await http.trimHistory();
  const ask = async (...request: Parameters<HttpCluster["ask"]>) => JSON.parse((await http.ask(...request))[2]);
  const { revision: written } = await ask("PUT", "/values/k", { body: "old" });
  const { revision } = await ask("DELETE", "/values/k");
  const { since, ...page } = await ask("GET", "/history?key=k&limit=1");
  assertEquals(page, {
    key: "k",
    more: true,
    versions: [{ key: "k", revision, deleted: true, value: null, lease: null, flags: null }],
  });
  assert(since < written);
  const { versions } = await ask("GET", `/history?key=k&before=${revision}`);
  assertEquals(versions, [{ key: "k", value: "old", revision: written, lease: null, flags: null }]);
  for (const after of [1, 2 ** 50]) assertEquals((await ask("GET", `/changes?key=k&after=${after}`)).oldest, since);
  for (const query of ["", "prefix=k", "key=k&limit=0", "key=k&before=x"]) {
    assertEquals((await http.ask("GET", `/history?${query}`))[0], 400, query);
  }
});
