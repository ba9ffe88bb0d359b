// Long-running commands during an outage, against real servers in virtual time.
import { elect } from "../../src/cli/elect/elect.ts";
import { watch as kvWatch } from "../../src/cli/kv/watch.ts";
import { withClient } from "../../src/cli/shared/cluster.ts";
import type { Command } from "../../src/cli/shared/command.ts";
import { watch } from "../../src/cli/watch/watch.ts";
import { ReportedError, UsageError } from "../../src/system/platform/errors.ts";
import { ELECTION_FLAGS } from "../../src/store/rows/row.ts";
import { assert, assertEquals, assertMatch, assertRejects } from "../assert.ts";
import { CLUSTER, Site } from "../operator/site.ts";
import { longTest, systemTest } from "../permissions.ts";
import { FakeTerminal } from "./fake_terminal.ts";

type Start = (
  command: Command,
  ...args: string[]
) => { readonly terminal: FakeTerminal; readonly ended: Promise<number> };

function onSite(scenario: (site: Site, start: Start, terminate: () => void) => Promise<void>): () => Promise<void> {
  return async () => {
    using cleanUp = new DisposableStack();
    const config = cleanUp.adopt(Deno.makeTempFileSync(), Deno.removeSync);
    using site = new Site({ seed: 1 });
    Deno.writeTextFileSync(config, JSON.stringify({ cluster: CLUSTER, nodes: site.config.nodes }));
    const listeners: (() => void)[] = [];
    site.scheduler.replace(Deno, {
      addSignalListener: (signal: string, listener: () => void) => signal === "SIGTERM" && listeners.push(listener),
      removeSignalListener: () => {},
    });
    // Keeps the watches from spawning a process that monitors standard output.
    site.scheduler.replace(Deno.permissions, { querySync: () => ({ state: "denied" }) });
    const start: Start = (command, ...args) => {
      const terminal = new FakeTerminal();
      return { terminal, ended: Promise.resolve(command.run(["--config", config, ...args], terminal)) };
    };
    await site.run(async () => {
      await site.bootstrap();
      await scenario(site, start, () => listeners.forEach((listener) => listener()));
    });
  };
}

longTest(
  "watch, kv watch and elect report a long outage, and then continue",
  onSite(async (site, start, terminate) => {
    using client = await site.client();
    await client.acquire("web", { ttlMs: 3_600_000, value: "other" });
    const runs = [
      start(watch, "--key", "mode", "--json"),
      start(kvWatch, "mode"),
      start(elect, "me", "--key", "web", "--ttl", "1h", "--", "true"),
    ] as const;
    const expectNotes = (...expected: string[]) => {
      for (const { terminal } of runs) {
        const notes = terminal.noted.filter((note) => /^(still waiting|a quorum)/.test(note));
        assertEquals(notes.map((note) => note.replace(/\d+ s;/, "N s;")), expected);
      }
    };
    const waiting = (time: string) =>
      `still waiting: no node with a quorum has answered for ${time}; check the addresses with paxos doctor`;
    await site.sleep(40_000);
    expectNotes();
    await site.stopAll(["B", "C"]);
    await site.sleep(20_000);
    expectNotes(waiting("N s"));
    await site.sleep(900_000);
    for (const name of ["B", "C"]) await site.start(name);
    await site.healthy();
    await client.kv.txn([{ op: "set", key: "web", value: "next", flags: ELECTION_FLAGS }]);
    const written = await client.propose("on", { key: "mode" });
    assert(written.outcome === "chosen");
    await site.sleep(10_000);
    expectNotes(waiting("N s"), waiting("10 minutes"), "a quorum answers again");
    assertEquals(runs[0].terminal.printed, [`{"instance_number":${written.instanceNumber},"value":"on"}`]);
    assertEquals(runs[1].terminal.printed, ["put mode on"]);
    assert(runs[2].terminal.noted.includes("candidate: next holds the lease"));
    terminate();
    assertEquals(await Promise.all(runs.map(({ ended }) => ended)), [0, 0, 0]);
  }),
);

longTest(
  "--max-outage ends watch, kv watch and an elect service",
  onSite(async (site, start) => {
    await site.stopAll();
    const limit = ["--max-outage", "1m"];
    const reason = /no node with a quorum has answered for 6\d s; check the addresses with paxos doctor/;
    const fails = async (command: Command, ...args: string[]) =>
      assertMatch((await assertRejects(() => start(command, ...limit, ...args).ended, ReportedError)).message, reason);
    const service = start(elect, "me", "--key", "web", "--ttl", "1h", ...limit, "--", "true");
    const startMs = performance.now();
    await Promise.all([fails(watch), fails(watch, "--", "true"), fails(kvWatch, "mode"), service.ended]);
    assert(performance.now() - startMs < 80_000);
    assertEquals(await service.ended, 124);
    assertMatch(service.terminal.noted.at(-1)!, reason);
    await assertRejects(() => start(elect, "me", "--once", "1h", ...limit, "--", "true").ended, UsageError);
    await assertRejects(() => start(watch, "--max-outage", "soon").ended, UsageError);
  }),
);

systemTest(
  "an elect service ends with the reason if the cluster has another name",
  onSite(async (site) => {
    using cleanUp = new DisposableStack();
    const config = cleanUp.adopt(Deno.makeTempFileSync(), Deno.removeSync);
    Deno.writeTextFileSync(config, JSON.stringify({ cluster: "former", nodes: site.config.nodes }));
    const reason = /node \w belongs to cluster "\w+", and the request is for "former"/;
    const terminal = new FakeTerminal();
    assertEquals(await elect.run(["me", "--key", "web", "--config", config, "--", "true"], terminal), 124);
    assertMatch(terminal.noted.at(-1)!, reason);
  }),
);

longTest(
  "a watch survives a mistyped cluster name in its configuration during an outage",
  onSite(async (site, _start, terminate) => {
    using cleanUp = new DisposableStack();
    const config = cleanUp.adopt(Deno.makeTempFileSync(), Deno.removeSync);
    const name = (cluster: string) =>
      Deno.writeTextFileSync(config, JSON.stringify({ cluster, nodes: site.config.nodes }));
    name(CLUSTER);
    const terminal = new FakeTerminal();
    const ended = kvWatch.run(["mode", "--config", config], terminal);
    await site.stopAll(["B", "C"]);
    await site.sleep(20_000);
    name("typo");
    await site.sleep(30_000);
    assertEquals(terminal.noted.filter((note) => note.includes("no node answers under that name")).length, 1);
    terminate();
    assertEquals(await ended, 0);
  }),
);

systemTest(
  "a client stops waiting if a node answers under the newly configured cluster name",
  onSite(async (site) => {
    using cleanUp = new DisposableStack();
    const config = cleanUp.adopt(Deno.makeTempFileSync(), Deno.removeSync);
    const name = (cluster: string) =>
      Deno.writeTextFileSync(config, JSON.stringify({ cluster, nodes: site.config.nodes }));
    await site.stopAll(["B", "C"]);
    name("former");
    await withClient(new FakeTerminal(), config, async ({ outages }) => {
      name(CLUSTER);
      const cause = await outages.currentCause();
      assertMatch(`${cause?.isFinal} ${cause?.text}`, /^true .* instead of "former": start this command again/);
    });
  }),
);
