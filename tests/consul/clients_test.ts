// Real Consul clients against paxos, and paxos against real Consul.
import { assertEquals } from "../assert.ts";
import { HttpCluster } from "../http/service.ts";
import { longTest } from "../permissions.ts";
import { firstSoakSeed } from "../support/soak_seeds.ts";
import { inBothModes, SCENARIOS } from "./clients.ts";
import { clusterFacts, transcript } from "./differential.ts";
import { all, startConsul } from "./programs.ts";

for (const { name, needs, run } of SCENARIOS) {
  if (needs.length > 0) longTest(`${name}, with and without a master`, () => inBothModes(run), { needs });
}

longTest("random requests get the same answers from paxos and from Consul", async () => {
  const seeds = Number(Deno.env.get("PAXOS_SEEDS") ?? 5);
  const first = firstSoakSeed(seeds) + 1;
  await using consul = await startConsul();
  await using plain = await HttpCluster.start();
  await using master = await HttpCluster.start({ master: true });
  for (let seed = first; seed < first + seeds; seed++) {
    const servers = [[consul.url], plain.urls, master.urls];
    const [expected, ...actual] = await all(servers.map((urls) => transcript(urls, seed, 100)));
    for (const [at, entry] of expected!.entries()) {
      for (const entries of actual) assertEquals(entries[at], entry, `seed ${seed}, request ${at}`);
    }
  }
  for (const { urls } of [plain, master]) assertEquals(await clusterFacts(urls[0]), await clusterFacts(consul.url));
}, { needs: ["consul"] });
