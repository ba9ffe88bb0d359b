// A cluster with a 200 ms round trip between hosts. The tests count round trips and packets, not elapsed time.
import { longTest } from "../permissions.ts";
import { assert } from "../assert.ts";
import { measureCommits } from "./commits.ts";
import { Hosts, NAMESPACES } from "./hosts.ts";
import { CLIENT, MultiHostCluster, SERVERS } from "./multi_host_cluster.ts";

const ROUND_TRIP_MS = 200;
const COMMITS = 12;
/** The packets of one commit at the leader on a fast network. Both modes skip phase 1 while a client keeps writing. */
const PACKETS = 6;
const MODES = [{ name: "without a master", flags: [] }, { name: "with a master", flags: ["--master"] }];

for (const { name, flags } of MODES) {
  longTest(`a cluster ${name} works over high-latency links with default settings`, async (t) => {
    await using hosts = await Hosts.create(CLIENT, ROUND_TRIP_MS);
    await using cluster = new MultiHostCluster(hosts);
    for (const host of SERVERS) cluster.serve(host, ...flags);
    await cluster.create();

    await t.step("a commit needs no extra round trips and at most twice the packets of a fast network", async () => {
      // A stalled process causes legitimate resends, so retry. Timeouts that are too short would fail every attempt.
      const attempts = [];
      while (attempts.length < 4) {
        const found = await measureCommits(hosts, cluster.config, cluster.running.values(), COMMITS);
        assert(
          found.timesMs[0]! >= ROUND_TRIP_MS && found.packets >= PACKETS,
          "packet delay or counting is not working",
        );
        // Periodic packets count for the commit's two round trips, but not for the time that a busy host adds.
        const addedMs = Math.max(found.timesMs.reduce((sum, ms) => sum + ms) / COMMITS - 2 * ROUND_TRIP_MS, 0);
        if (found.prepares === 0 && found.packets - addedMs * found.idleRate <= 2 * PACKETS) return;
        attempts.push(found);
      }
      throw new Error(JSON.stringify(attempts));
    });
    await t.step("a read returns a large value even when its UDP request arrives first", async () => {
      const value = "x".repeat(70_000);
      await cluster.propose("A", value, "--key", "large");
      assert(await cluster.get("B", "--key", "large") === value);
    });
    await t.step("elect runs its command, or suggests a --ttl that works", async () => {
      const args = (ttl: string) => ["--key", `ttl-${ttl}`, "--ttl", ttl, "--", "echo", "it runs"];
      const elect = hosts.start(CLIENT, "elect", "--config", cluster.config, ...args("2"));
      await elect.waitForLine(/^it runs$|use --ttl \d+/);
      await elect.kill();
      const advised = /use --ttl (\d+)/.exec(elect.lines.join("\n"))?.[1];
      if (advised === undefined) return;
      await hosts.start(CLIENT, "elect", "--config", cluster.config, ...args(advised)).waitForLine(/^it runs$/);
    });
  }, { needs: [NAMESPACES] });
}
