/**
 * Overload: measures what load a cluster sustains, then offers many times as much from processes that do not wait for answers, and looks
 * at the memory of the nodes, at what they say, and at how soon they are as before:
 *
 *   deno task overload [--seconds N] [--times N] [--master]
 *
 * @module
 */
import { linesOf } from "../../src/cli/shared/lines.ts";
import { Load, type NodeAt } from "../../src/cli/bench/load.ts";
import { CROWDED_AT_WORK_MS } from "../../src/node/state/idle_sessions.ts";
import { openSocket } from "../../src/net/datagram_socket.ts";
import { residentMiB } from "../fuzz/live_node.ts";
import { Cluster } from "../support/cluster.ts";
import { pause } from "./tormentor.ts";

/** What the crowd was told, by what it was. */
export type Told = Readonly<Record<string, number>>;

const PROCESSES = 2;
const MEASURE_MS = 5000;
const WARM_UP_MS = 1500;
/** After the end of the load a write has to be chosen or refused within this time, in milliseconds. */
const ANSWER_MS = 1000;
/** It has to be chosen within this time, because the sessions of the crowd are then no longer at work. */
const RECOVERY_MS = CROWDED_AT_WORK_MS + ANSWER_MS;
/** The most that the memory of a node may grow from the second quarter of the overload to the last, in MiB. */
const GROWTH_MIB = 64;

/** Overloads; returns what was measured, and what is wrong. */
async function overload(seconds: number, times: number, master: boolean) {
  await using cluster = await Cluster.create({ serveArgs: ["--quiet", ...master ? ["--master"] : []] });
  await cluster.start();
  await cluster.founded();
  const nodes = Object.entries(cluster.nodes).map(([name, { host, port }]): NodeAt => {
    return [name, { transport: "udp", hostname: host, port }];
  });
  const sustained = await measure(cluster.cluster, nodes);
  const rate = Math.ceil(sustained * times);
  console.error(`sustained: ${Math.round(sustained)} writes/s; offering ${rate} requests/s for ${seconds} s`);

  const memory = () => Math.max(...[...cluster.running.values()].map(({ pid }) => residentMiB(pid)));
  const crowds = Array.from({ length: PROCESSES }, () => crowd(cluster.cluster, nodes, rate / PROCESSES, seconds));
  const quartersMiB: number[] = [];
  for (let quarter = 0; quarter < 4; quarter++) {
    await pause(seconds * 250);
    quartersMiB.push(memory());
  }
  const told: Record<string, number> = {};
  for (const [what, count] of (await Promise.all(crowds)).flatMap((one) => Object.entries(one))) {
    told[what] = (told[what] ?? 0) + count;
  }
  const beganMs = performance.now();
  let outcome = "";
  let answerMs = Infinity;
  // At first a node may still say that too much waits.
  while (outcome !== "chosen" && performance.now() - beganMs <= RECOVERY_MS) {
    ({ outcome } = await cluster.client.propose("after", { timeoutMs: 30_000 }));
    if (outcome !== "unknown") answerMs = Math.min(answerMs, performance.now() - beganMs);
  }
  const recoveryMs = performance.now() - beganMs;
  // Each save writes the sessions of the crowd until they are idle.
  await pause(Math.max(CROWDED_AT_WORK_MS - recoveryMs, 0));
  const after = await measure(cluster.cluster, nodes);

  const violations: string[] = [];
  if (outcome !== "chosen" || recoveryMs > RECOVERY_MS) violations.push(`a write is ${outcome} after ${recoveryMs} ms`);
  if (answerMs > ANSWER_MS) violations.push(`the first clear answer came after ${answerMs} ms`);
  if (after < sustained / 2) violations.push(`after the end ${Math.round(after)} writes/s are done`);
  if (quartersMiB[3]! - quartersMiB[1]! > GROWTH_MIB) violations.push("memory keeps growing");
  if (!told.chosen) violations.push("nothing was chosen while there was too much to do");
  if (!Object.keys(told).some((what) => what.includes("too many"))) {
    violations.push("nobody was told that it is too much");
  }
  return { seconds, times, master, sustained, rate, told, quartersMiB, answerMs, recoveryMs, after, violations };
}

/** Writes per second of clients that each wait for the outcome. */
async function measure(cluster: string, nodes: readonly NodeAt[]): Promise<number> {
  const socket = openSocket({ hostname: "127.0.0.1", port: 0 });
  const load = new Load({ socket, cluster, nodes, clients: 64, value: "v".repeat(200) });
  await load.run("write", WARM_UP_MS);
  const { latenciesMs, elapsedMs } = await load.run("write", MEASURE_MS);
  load.close();
  return latenciesMs.length / elapsedMs * 1000;
}

/** Runs a process of clients that do not wait. */
async function crowd(cluster: string, nodes: readonly NodeAt[], rate: number, seconds: number): Promise<Told> {
  const map = import.meta.resolve("../../src/npm_import_map.json");
  const flags = ["run", "--quiet", "-A", "--no-check", "--unstable-net", `--import-map=${map}`];
  const args = [cluster, JSON.stringify(nodes), String(rate), String(seconds)];
  const child = new Deno.Command(Deno.execPath(), {
    args: [...flags, import.meta.resolve("./overload_client.ts"), ...args],
    ...{ stdin: "null", stdout: "piped", stderr: "inherit" },
  }).spawn();
  for await (const line of linesOf(child.stdout)) return JSON.parse(line);
  throw new Error("the clients have ended without a word");
}

if (import.meta.main) {
  const option = (name: string, other: number): number => {
    const at = Deno.args.indexOf(`--${name}`);
    return at < 0 ? other : Number(Deno.args[at + 1]);
  };
  const report = await overload(option("seconds", 60), option("times", 10), Deno.args.includes("--master"));
  console.log(JSON.stringify(report, null, 2));
  Deno.exit(report.violations.length === 0 ? 0 : 1);
}
