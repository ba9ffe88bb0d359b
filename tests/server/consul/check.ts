// `deno task fault consul [PARTITIONS]`: runs every real client in both modes, and measures Patroni's failover. Needs
// root.
import { HttpCluster } from "../http/service.ts";
import { SCENARIOS } from "./clients.ts";
import { patroniFaults } from "./patroni.ts";
import { all, range } from "./programs.ts";

const partitions = Number(Deno.args[0] ?? 10);
if (!Number.isInteger(partitions) || partitions < 1) {
  console.error("error: give the number of partitions, as in: deno task fault consul 10");
  Deno.exit(2);
}

await all([false, true].map(async (master) => {
  const log = (text: string) => console.log(`${master ? "master" : "plain "}  ${text}`);
  for (const { name, run } of SCENARIOS) {
    await using http = await HttpCluster.start({ master });
    await run(http.urls);
    log(name);
  }
  const failovers = await patroniFaults(master, partitions, log);
  log(`last write on the old primary:  ${range(failovers.map(({ lastWrite }) => lastWrite))}`);
  log(`first write on the new primary: ${range(failovers.map(({ firstWrite }) => firstWrite))}`);
}));
