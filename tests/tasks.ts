// The dispatcher behind `deno task bench`, `deno task fault` and `deno task generate`:
//
//   tasks.ts GROUP [NAME [ARGUMENT...]]
import { LARGE_HEAP } from "./support/v8_flags.ts";
import { stopSignals } from "../src/cli/shared/signals.ts";

/** `flags` replaces the default Deno flags. Paths are relative to the repository root, where tasks run. */
type Task = readonly [script: string, description: string, flags?: readonly string[]];

export const GROUPS: Readonly<Record<string, Readonly<Record<string, Task>>>> = {
  bench: {
    "workloads": ["tests/bench/workloads.ts", "Writes, locks, reads and failover, beside etcd or another commit"],
    "http": ["tests/bench/http.ts", "PUT and GET over HTTP, beside Consul or another commit"],
    "coordination": [
      "tests/bench/coordination.ts",
      "Locks, sessions, listings and watches, beside Consul (needs root)",
    ],
    "quiet": ["tests/bench/quiet.ts", "A quiet cluster's latency, CPU time and memory, beside etcd (needs root)"],
    "capacity": ["tests/bench/capacity.ts", "A million keys beside etcd: memory, writes, pauses, restarts and disk"],
    "commands": ["tests/bench/commands.ts", "A state machine's transfers, beside etcd and plain puts (needs root)"],
    "apps": ["tests/bench/apps/run.ts", "Commands, queries and bulk work, beside PostgreSQL and Valkey (needs root)"],
    "actions": ["tests/bench/actions/run.ts", "The rate of actions, beside pg-boss on PostgreSQL (needs root)"],
    "embedded": ["tests/bench/embedded/run.ts", "Calls at nodes embedded in Node.js, beside PostgreSQL (needs root)"],
    "archive": ["tests/bench/archive.ts", "An archive's follower, and reading its points beside reading a backup"],
    "views": ["tests/bench/views.ts", "paxos machine and the page's requests, with many items and waiting actions"],
    "schemas": ["tests/bench/schemas.ts", "The CPU time of a start, with and without Zod's schemas"],
    "indexes": ["tests/bench/indexes.ts", "The build, heap and restart of a node with two indexes, beside a release"],
    "backlog": ["tests/bench/backlog.ts", "Commands and leases after a restart with overdue timers, beside a release"],
    "live": ["tests/bench/live.ts", "Commands beside 1,000 live queries, and the delay of a changed answer"],
    "migration": ["tests/bench/migration.ts", "The time of a conversion and an index fill, and commands meanwhile"],
    "runtimes": ["tests/bench/runtimes.ts", "A state machine's transfers on embedded nodes, under Node.js and Deno"],
    "cli": ["tests/bench/cli.ts", "One get and one put as whole processes, beside consul kv and etcdctl"],
    "limits": ["tests/bench/limits/run.ts", "CPU time and memory at a tenth of each limit, at it, and at ten times"],
    "crowd": ["tests/bench/crowd.ts", "Thousands of clients"],
    "connections": ["tests/bench/connections.ts", "A node's memory for each HTTP connection with a long poll"],
    "distance": ["tests/bench/distance.ts", "Latency when the nodes are apart, beside etcd or a release (needs root)"],
    "round-trips": ["tests/network/table.ts", "High-latency networks (needs root)"],
    "long-links": ["tests/network/throughput.ts", "Many writers on a high-latency network (needs root)"],
    "failover": ["tests/bench/failover.ts", "The outage after a master's crash"],
    "disturbances": ["tests/bench/disturbances.ts", "Latency while a node pauses or dies, and delays at followers"],
    "loss": ["tests/bench/loss.ts", "Commit latency when datagrams are lost"],
  },
  fault: {
    "torture": ["tests/torture/torture.ts", "Kill, pause and wipe real nodes under load"],
    "elect": ["tests/torture/elect.ts", "Jobs and services under paxos elect"],
    "takeovers": ["tests/torture/takeovers.ts", "Takeovers of wrapped commands between hosts with different TTLs"],
    "operator": ["tests/operator/operator.ts", "An erratic operator against real servers, in virtual time"],
    "upgrade": ["tests/torture/upgrade.ts", "An upgrade from the previous release under load, with kills"],
    "queue": ["tests/torture/queue/run.ts", "A million jobs in the example queue, through kills and an upgrade"],
    "actions": ["tests/torture/actions/run.ts", "10,000 actions against a failing service, with kills and a deploy"],
    "archive": ["tests/torture/archive/run.ts", "Backups against an archive, through kills, a restore and a recovery"],
    "restore": ["tests/torture/restore.ts", "A restore of 100 MB, killed at ten points, beside readers on all nodes"],
    "points": ["tests/torture/archive/points.ts", "Restores to 50 times, against the clients' record of their writes"],
    "deploys": ["tests/torture/deploys/run.ts", "A fix, a rollback, a conversion and a new index, with kills"],
    "releases": [
      "tests/torture/deploys/releases/run.ts",
      "Harmless and harmful releases, each rolled out in every way",
    ],
    "indexes": ["tests/torture/deploys/indexes.ts", "Add, change and break indexes under load"],
    "rotation": ["tests/torture/rotation.ts", "Rotate tokens and certificates under load, without a failed request"],
    "overload": ["tests/torture/overload.ts", "More load than the cluster can handle"],
    "slow-links": [
      "tests/network/slow_links.ts",
      "Large writes and refills on slow links, and blocked TCP (needs root)",
    ],
    "sweeps": ["tests/sim/storms/sweeps.ts", "Storms of several fault kinds, one kind after the other", [
      "-A",
      LARGE_HEAP,
    ]],
    "mutants": ["tests/learn/exercises/mutants.ts", "Mutated answers against the grader of the exercises"],
    "grader-seeds": ["tests/learn/exercises/seeds.ts", "Known answers to the exercises under other seeds"],
    "fuzz": ["tests/fuzz/fuzz.ts", "Mutated datagrams"],
    "consul": ["tests/server/consul/check.ts", "Real Consul clients, and Patroni under partitions (needs root)"],
    "migration": ["tests/server/consul/migration.ts", "Import from real Consul and etcd, and roll a bad change back"],
    "lock": ["tests/server/consul/lock.ts", "Partitions that cut off the holder of a consul lock (needs root)"],
  },
  generate: {
    "commands": ["tests/cli/commands_page.ts", "The command reference", [
      "--allow-write=src/docs/reference/commands.md",
    ]],
    "findings": ["tests/cli/findings_page.ts", "The table of findings", [
      "--allow-write=src/docs/reference/findings.md",
    ]],
    "pictures": ["tests/pictures/make.ts", "The pictures in the documents"],
    "pin": ["tests/sim/bugs/pin.ts", "New seeds for the planted bugs whose pins no longer hold"],
    "votes": ["tests/promises/record_votes.ts", "The states that release 0.9 makes of random votes"],
    "record": ["tests/promises/record.ts", "A recording of a release, for the tests of stored data"],
  },
};

function usage(group: string): string {
  const tasks = Object.entries(GROUPS[group]!);
  const width = Math.max(...tasks.map(([name]) => name.length));
  const lines = tasks.map(([name, [, description]]) => `  ${name.padEnd(width)}  ${description}`);
  return [`Usage: deno task ${group} NAME [ARGUMENT...]`, "", ...lines].join("\n");
}

/**
 * Uses a child process, because the scripts read `Deno.args` and `import.meta.main`, and differ in their permissions.
 */
async function run([script, , flags = ["-A", "--unstable-net"]]: Task, args: readonly string[]): Promise<number> {
  const { os } = Deno.build;
  // On Windows, the console signals every attached process itself.
  const signals = os === "windows" ? [] : [...stopSignals(os), "SIGHUP", "SIGQUIT"] as const;
  for (const signal of signals) Deno.addSignalListener(signal, () => child.kill(signal));
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "--no-prompt", ...flags, "--import-map=src/npm_import_map.json", script, ...args],
  }).spawn();
  return (await child.status).code;
}

if (import.meta.main) {
  const [group = "", name, ...args] = Deno.args;
  if (name === undefined || name === "--help" || name === "-h") {
    console.log(usage(group));
  } else if (Object.hasOwn(GROUPS[group]!, name)) {
    Deno.exit(await run(GROUPS[group]![name]!, args));
  } else {
    console.error(`error: there is no task "${group} ${name}".\n\n${usage(group)}`);
    Deno.exit(2);
  }
}
