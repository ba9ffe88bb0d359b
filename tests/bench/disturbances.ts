// Measures what a steady load at the leader hides: latency while a follower pauses, the delay of watches and reads at
// followers, and the outage after a node is killed. All figures are milliseconds. Linux only.
//
//   deno task bench disturbances [--rounds 1] [--only REGEXP] [--modes REGEXP] [--against VERSION|CHECKOUT]
//
// `--only` selects scenarios by their title, and `--modes` default or master. The samples of all rounds are pooled.
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type PaxosContestant, paxosContestant } from "./contestants.ts";
import { percentile, takeTurns } from "./rounds.ts";
import { printTable, rounded } from "./table.ts";
import { serverOf } from "./versions.ts";

const MODES = [{ name: "default", flags: [] }, { name: "master", flags: ["--master"] }];
const PERCENTILES = [50, 99, 99.9, 100];
const WARM_UP_WRITES = 1000;
const PAUSE_MS = 100;
/** Long enough for a cluster to notice a load, or to recover from a pause. */
const SETTLE_MS = 120;
const WATCH_MS = 250;
const TIMEOUT_MS = 10_000;

interface Load {
  readonly title: string;
  readonly clients: number;
  readonly operation: "put" | "get";
}

const ONE_WRITER: Load = { title: "1 writer", clients: 1, operation: "put" };
const WRITERS: readonly Load[] = [ONE_WRITER, { title: "64 writers", clients: 64, operation: "put" }];
const ONE_READER: Load = { title: "1 reader", clients: 1, operation: "get" };

/** Returns samples. Followers may have different roles, so it runs once for each. */
type Scenario = (system: PaxosContestant, load: Load, follower: number) => Promise<number[]>;

/** Each value is the time at which its write started, so that a watcher can compute the delay. */
const timestamp = () => performance.now().toFixed(3).padStart(100, "0");

async function timed(request: () => Promise<boolean>): Promise<number> {
  const sentMs = performance.now();
  if (!await request()) throw new Error("a request has failed. Is the host busy?");
  return performance.now() - sentMs;
}

/** Loads the leader, and returns the latencies of the requests that overlap with `action`. */
async function underLoad(system: PaxosContestant, load: Load, action: () => Promise<void>): Promise<number[]> {
  const leader = await system.leader();
  const clients = await Promise.all(Array.from({ length: load.clients }, () => system.client(leader)));
  const latenciesMs: number[] = [];
  let isOver = false;
  const loops = clients.map(async (client, i) => {
    while (!isOver) latenciesMs.push(await timed(() => client[load.operation](`k${i}`, timestamp())));
  });
  const act = async () => {
    await sleep(SETTLE_MS);
    latenciesMs.length = 0;
    await action();
  };
  await Promise.all([...loops, act().finally(() => isOver = true)]);
  return latenciesMs;
}

const pause: Scenario = (system, load, follower) =>
  underLoad(system, load, async () => {
    const { pid } = system.cluster.running.get(system.cluster.names[follower]!)!;
    Deno.kill(pid, "SIGSTOP");
    await sleep(PAUSE_MS);
    Deno.kill(pid, "SIGCONT");
    await sleep(2 * SETTLE_MS);
  });

/** Waits for the values of k0 after a revision. */
type Poll = (system: PaxosContestant, node: number, after: number) => Promise<{ values: string[]; through: number }>;

const nativePoll: Poll = async (system, node, after) => {
  const response = await system.ask(node, {
    operation: "changes",
    key: "k0",
    prefix: false,
    after,
    timeoutMs: TIMEOUT_MS,
  });
  if (response?.result !== "changes") throw new Error(`a watch has failed: ${JSON.stringify(response)}`);
  return { values: response.changes.map((row) => String(row[1])), through: response.through };
};

async function httpPoll(system: PaxosContestant, node: number, after?: number): ReturnType<Poll> {
  const query = after === undefined ? "" : `&after=${after}`;
  const response = await fetch(`http://127.0.0.1:${system.httpPorts[node]}/changes?key=k0${query}`);
  if (!response.ok) throw new Error(`a long poll has failed: ${response.status} ${await response.text()}`);
  const { changes = [], revision }: { changes?: { written: { value: string }[] }[]; revision: number } = await response
    .json();
  return { values: changes.flatMap(({ written }) => written.map(({ value }) => value)), through: revision };
}

const watch = (poll: Poll): Scenario => async (system, load, follower) => {
  const delaysMs: number[] = [];
  await underLoad(system, load, async () => {
    let after = (await httpPoll(system, follower)).through;
    for (const beganMs = performance.now(); performance.now() - beganMs < WATCH_MS;) {
      const { values, through } = await poll(system, follower, after);
      delaysMs.push(...values.map(Number).filter((atMs) => atMs > beganMs).map((atMs) => performance.now() - atMs));
      after = through;
    }
  });
  return delaysMs;
};

const occasionalRead: Scenario = async (system, load, follower) => {
  const client = await system.client(follower);
  const latenciesMs: number[] = [];
  await underLoad(system, load, async () => {
    while (latenciesMs.push(await timed(() => client.get("k0"))) < 5) await sleep(50 + 50 * Math.random());
  });
  return latenciesMs;
};

/** The outage is the slowest request. */
const killFollower: Scenario = async (system, load, follower) => {
  const latenciesMs = await underLoad(system, load, async () => {
    await system.kill(follower);
    await sleep(SETTLE_MS);
  });
  await system.restart(follower);
  return [percentile(latenciesMs, 100)];
};

/** The outage lasts until the follower confirms a write. It is asked every 10 ms. */
const killLeader: Scenario = async (system, load, follower) => {
  const leader = await system.leader();
  await underLoad(system, load, () => sleep(SETTLE_MS * Math.random()));
  const killedMs = performance.now();
  const exited = system.kill(leader);
  let outageMs: number | undefined;
  while (outageMs === undefined) {
    if (performance.now() - killedMs > TIMEOUT_MS) throw new Error("no write has succeeded within 10 s of the kill");
    system.client(follower).then((client) => client.put("k0", timestamp())).then((succeeded) => {
      if (succeeded) outageMs ??= performance.now() - killedMs;
    }, () => {});
    await sleep(10);
  }
  await exited;
  await system.restart(leader);
  return [outageMs];
};

/** The kills come last, because a restarted node is cold. */
const SCENARIOS: readonly (readonly [title: string, Scenario, readonly Load[]])[] = [
  ["paused follower", pause, [...WRITERS, ONE_READER]],
  ["native watch", watch(nativePoll), WRITERS],
  ["HTTP long poll", watch(httpPoll), WRITERS],
  ["read at follower", occasionalRead, WRITERS],
  ["killed follower", killFollower, [ONE_WRITER]],
  ["killed leader", killLeader, [ONE_WRITER]],
];

function parseOptions() {
  try {
    const { rounds, only, modes, against } = parseArgs({
      args: Deno.args,
      options: {
        rounds: { type: "string", default: "1" },
        only: { type: "string", default: "" },
        modes: { type: "string", default: "" },
        against: { type: "string" },
      },
    }).values;
    if (!/^[1-9]\d*$/.test(rounds)) throw new Error("--rounds takes a positive whole number");
    return { rounds: Number(rounds), only: new RegExp(only), modes: new RegExp(modes), against };
  } catch (error) {
    console.error(`error: ${(error as Error).message}\nThe options are at the top of tests/bench/disturbances.ts.`);
    Deno.exit(2);
  }
}

async function warmUp(system: PaxosContestant): Promise<void> {
  const client = await system.client(await system.leader());
  for (let i = 0; i < WARM_UP_WRITES; i++) await timed(() => client.put("k0", timestamp()));
}

function summary(samples: readonly number[]): string {
  return `${PERCENTILES.map((percent) => rounded(percentile(samples, percent))).join(" / ")} (${samples.length})`;
}

const { rounds, only, modes, against } = parseOptions();
console.log("Milliseconds: p50 / p99 / p99.9 / maximum (number of samples)");
for (const { name, flags } of MODES.filter(({ name }) => modes.test(name))) {
  await using stack = new AsyncDisposableStack();
  const systems = [stack.use(await paxosContestant(flags, { http: true }))];
  if (against) {
    systems.push(stack.use(await paxosContestant(flags, { http: true, program: await serverOf(against, stack) })));
  }
  await Promise.all(systems.map(warmUp));
  const rows = [[`Scenario, ${name} mode`, "Follower", "This checkout", ...against ? [against] : []]];
  for (const [title, scenario, loads] of SCENARIOS) {
    for (const load of loads.filter((load) => only.test(`${title}, ${load.title}`))) {
      // Followers alternate within a round, because a leader may learn to avoid one that is disturbed again and again.
      const results = await takeTurns(systems, rounds, async (system) => [
        await scenario(system, load, (await system.leader() + 1) % 3),
        await scenario(system, load, (await system.leader() + 2) % 3),
      ]);
      for (const i of [0, 1]) {
        rows.push([
          `${title}, ${load.title}`,
          `${i + 1}`,
          ...results.map((all) => summary(all.flatMap((round) => round[i]!))),
        ]);
      }
    }
  }
  console.log();
  printTable(rows);
}
