// A cluster whose hosts are 200 ms apart. It counts round trips and packets, not seconds.
import { assert } from "../assert.ts";
import { measureCommits } from "./commits.ts";
import { HAS_HOSTS, Hosts } from "./hosts.ts";
import { CLIENT, SERVERS, SpreadCluster } from "./spread_cluster.ts";

const ROUND_TRIP_MS = 200;
const COMMITS = 12;
/** What a commit takes on a fast network. */
const MODES = [
  { name: "without a master", flags: [], prepares: 1, packets: 14 },
  { name: "with a master", flags: ["--master"], prepares: 0, packets: 6 },
];

for (const { name, flags, prepares, packets } of MODES) {
  Deno.test({
    name: `a cluster ${name} needs no setting for long links`,
    ignore: !HAS_HOSTS,
    async fn(t) {
      await using hosts = await Hosts.create(CLIENT, ROUND_TRIP_MS);
      await using cluster = new SpreadCluster(hosts);
      for (const host of SERVERS) cluster.serve(host, ...flags);
      await cluster.healthy();

      await t.step("a commit takes no further round trip, and at most twice the packets", async () => {
        // A process that stands still is rightly asked again. Timers that are too short would spoil every attempt.
        const attempts = [];
        while (attempts.length < 4) {
          const found = await measureCommits(hosts, cluster.config, cluster.running.values(), COMMITS);
          assert(found.timesMs[0]! >= ROUND_TRIP_MS && found.packets >= packets, "the links are long, and counted");
          if (found.prepares === prepares * COMMITS && found.packets <= 2 * packets) return;
          attempts.push(found);
        }
        throw new Error(JSON.stringify(attempts));
      });
      await t.step("a read gets its large answer although its datagram was there first", async () => {
        const value = "x".repeat(70_000);
        await cluster.propose("A", value, "--key", "large");
        assert(await cluster.get("B", "--key", "large") === value);
      });
      await t.step("elect runs its command, or names a ttl with which it does", async () => {
        const args = (ttl: string) => ["--key", `ttl-${ttl}`, "--ttl", ttl, "--", "echo", "it runs"];
        const elect = hosts.start(CLIENT, "elect", "--config", cluster.config, ...args("2"));
        await elect.says(/^it runs$|use --ttl \d+/);
        await elect.kill();
        const advised = /use --ttl (\d+)/.exec(elect.lines.join("\n"))?.[1];
        if (advised === undefined) return;
        await hosts.start(CLIENT, "elect", "--config", cluster.config, ...args(advised)).says(/^it runs$/);
      });
    },
  });
}
