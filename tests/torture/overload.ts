/**
 * Measures a cluster's sustained throughput, then offers a multiple of it as open-loop load. Checks the nodes' memory,
 * their refusals and their recovery time. HTTP clients write meanwhile, and then overload one node by themselves:
 *
 *   deno task fault overload [--seconds N] [--times N] [--master]
 *
 * Every HTTP request must be answered, and the store must hold every acknowledged write and no refused one. The last
 * phase opens 12,000 connections, so it needs an open-file limit above that.
 *
 * @module
 */
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { linesOf } from "../../src/cli/shared/child.ts";
import { Load, type NodeAt } from "../../src/cli/bench/load.ts";
import { OVERLOADED_IDLE_TIMEOUT_MS } from "../../src/node/replication/idle_sessions.ts";
import { createShares } from "../../src/server/http/shares.ts";
import { TIMEOUT_MS as HTTP_TIMEOUT_MS } from "../../src/server/http/store.ts";
import { openSocket } from "../../src/system/net/datagram_socket.ts";
import { residentMiB } from "../fuzz/live_node.ts";
import { Cluster } from "../support/cluster.ts";
import { sleep } from "../support/until.ts";
import { CONSUL_API, NATIVE_API, outcomeOfWrite } from "./http_apis.ts";
import { HttpConnection } from "./http_connection.ts";
import { HttpCrowd } from "./http_crowd.ts";

/** The number of responses of each kind. */
export type ResponseCounts = Readonly<Record<string, number>>;

const PROCESSES = 2;
const MEASURE_MS = 5000;
const WARM_UP_MS = 1500;
/** The time for an answer that waits for no other update. */
const ANSWER_MS = 1000;
/**
 * Once the overload ends, a write must be chosen or refused within this time. Its deadline is the latest, so it may
 * wait until all earlier updates are chosen or have timed out. Those of the HTTP clients have the longest timeout.
 */
const BACKLOG_MS = HTTP_TIMEOUT_MS + ANSWER_MS;
/**
 * A write must be chosen within this time, by which the backlog is gone and the overload's sessions have become idle.
 */
const RECOVERY_MS = Math.max(BACKLOG_MS, OVERLOADED_IDLE_TIMEOUT_MS + ANSWER_MS);
/** Maximum growth of a node's memory from the second quarter of the overload to the last. */
const GROWTH_MIB = 64;
/** The HTTP connections that write during the overload by datagrams. */
const BYSTANDERS = 60;
/** More connections than a node takes requests. */
const HTTP_CONNECTIONS = createShares("", { add() {} }).requests.limit + 2000;
/** The most that a connection with a request in progress may add to a node's memory. */
const CONNECTION_KIB = 50;
/** Shorter than the HTTP service's timeout. */
const STALL_MS = 4000;

async function overload(seconds: number, times: number, master: boolean) {
  const names = ["A", "B", "C"];
  const httpPorts = freePorts(names.length);
  const serveArgs = (
    name: string,
  ) => ["--quiet", `--http=${httpPorts[names.indexOf(name)]}`, ...master ? ["--master"] : []];
  await using cluster = await Cluster.create({ names, serveArgs });
  await cluster.start();
  await cluster.founded();
  const nodes = Object.entries(cluster.nodes).map(([name, { host, port }]): NodeAt => {
    return [name, { transport: "udp", hostname: host, port }];
  });
  const sustained = await measure(cluster.cluster, nodes);
  const rate = Math.ceil(sustained * times);
  console.error(`sustained: ${Math.round(sustained)} writes/s; offering ${rate} requests/s for ${seconds} s`);

  const generators = Array.from(
    { length: PROCESSES },
    () => runGenerator(cluster.cluster, nodes, rate / PROCESSES, seconds),
  );
  const bystanders = new HttpCrowd("bystanders/", httpPorts, BYSTANDERS);
  const bystanding = bystanders.run(seconds * 1000);
  const quartersMiB = await memoryByQuarter(cluster, seconds);
  const responses: Record<string, number> = {};
  for (const [what, count] of (await Promise.all(generators)).flatMap((one) => Object.entries(one))) {
    responses[what] = (responses[what] ?? 0) + count;
  }
  const beganMs = performance.now();
  let outcome = "";
  let answerMs = Infinity;
  // At first a node may still refuse because its queue is full.
  while (outcome !== "chosen" && performance.now() - beganMs <= RECOVERY_MS) {
    ({ outcome } = await cluster.client.propose("after", { timeoutMs: 30_000 }));
    if (outcome !== "unknown") answerMs = Math.min(answerMs, performance.now() - beganMs);
  }
  const recoveryMs = performance.now() - beganMs;
  // Every save includes the overload's sessions until they become idle.
  await sleep(Math.max(OVERLOADED_IDLE_TIMEOUT_MS - recoveryMs, 0));
  await bystanding;
  const after = await measure(cluster.cluster, nodes);

  const violations = (await bystanders.check(cluster.client)).map((violation) => `HTTP bystanders: ${violation}`);
  // Only the opening of a session is refused at once. With a master, HTTP writes time out as unknown instead.
  if (!master && reportOf(bystanders).promptRefusals === 0) {
    violations.push(`no HTTP request was refused within ${ANSWER_MS} ms`);
  }
  if (outcome !== "chosen" || recoveryMs > RECOVERY_MS) violations.push(`a write is ${outcome} after ${recoveryMs} ms`);
  if (answerMs > BACKLOG_MS) violations.push(`the first clear answer came after ${answerMs} ms`);
  if (after < sustained / 2) violations.push(`throughput recovered to only ${Math.round(after)} writes/s`);
  if (quartersMiB[3]! - quartersMiB[1]! > GROWTH_MIB) violations.push("memory keeps growing");
  if (!responses.chosen) violations.push("nothing was chosen during the overload");
  if (!Object.keys(responses).some((what) => what.includes("too many"))) {
    violations.push("no request was refused for overload");
  }
  const { violations: httpViolations, ...httpReport } = await overloadHttp(cluster, httpPorts[0]!, seconds);
  return {
    ...{ seconds, times, master, sustained, rate, responses, quartersMiB, answerMs, recoveryMs, after },
    bystanders: reportOf(bystanders),
    http: httpReport,
    violations: [...violations, ...httpViolations.map((violation) => `HTTP: ${violation}`)],
  };
}

/** Keeps more requests open on node A than it takes. */
async function overloadHttp(cluster: Cluster, port: number, seconds: number) {
  console.error(`writing through ${HTTP_CONNECTIONS} HTTP connections for ${seconds} s`);
  const beforeMiB = residentMiB(cluster.running.get("A")!.pid);
  const crowd = new HttpCrowd("crowd/", [port], HTTP_CONNECTIONS);
  await crowd.open();
  // With its peers stalled at first, the node reaches its limit even if it is faster than this process.
  const signalPeers = (signal: Deno.Signal) => {
    for (const name of ["B", "C"]) Deno.kill(cluster.running.get(name)!.pid, signal);
  };
  signalPeers("SIGSTOP");
  const [quartersMiB] = await Promise.all([
    memoryByQuarter(cluster, seconds),
    crowd.run(seconds * 1000),
    sleep(STALL_MS).then(() => signalPeers("SIGCONT")),
  ]);

  const violations: string[] = [];
  const beganMs = performance.now();
  const connection = new HttpConnection(port);
  for (const api of [NATIVE_API, CONSUL_API]) {
    const put = async () => outcomeOfWrite(api, await connection.ask(api.put("after", api.name), RECOVERY_MS));
    // A node that the load has held up refuses writes as stale for a moment.
    while (await put() !== "chosen" && performance.now() - beganMs <= RECOVERY_MS) await sleep(100);
  }
  connection.close();
  const recoveryMs = performance.now() - beganMs;
  if (recoveryMs > RECOVERY_MS) violations.push(`writes have not recovered within ${RECOVERY_MS} ms`);
  const growthMiB = Math.max(...quartersMiB) - beforeMiB;
  if (growthMiB > HTTP_CONNECTIONS * CONNECTION_KIB / 1024) violations.push(`memory has grown by ${growthMiB} MiB`);
  if (!crowd.responses[`${NATIVE_API.name} 200`]) violations.push("nothing was chosen during the overload");
  // How soon they come is only reported: on a busy host, requests wait for seconds before the node can read them.
  if (crowd.refusalsMs.length === 0) violations.push("no request was refused for overload");
  violations.push(...await crowd.check(cluster.client));
  return { ...reportOf(crowd), beforeMiB, quartersMiB, recoveryMs, violations };
}

function reportOf({ responses, refusalsMs }: HttpCrowd) {
  return { responses, promptRefusals: refusalsMs.filter((ms) => ms <= ANSWER_MS).length };
}

/** Returns the memory of the largest node after each quarter of the next seconds. */
async function memoryByQuarter({ running }: Cluster, seconds: number): Promise<number[]> {
  const quartersMiB: number[] = [];
  for (let quarter = 0; quarter < 4; quarter++) {
    await sleep(seconds * 250);
    quartersMiB.push(Math.max(...[...running.values()].map(({ pid }) => residentMiB(pid))));
  }
  return quartersMiB;
}

/** Returns the writes per second of 64 closed-loop clients. */
async function measure(cluster: string, nodes: readonly NodeAt[]): Promise<number> {
  const socket = openSocket({ hostname: "127.0.0.1", port: 0 });
  const load = new Load({ socket, cluster, nodes, clients: 64, key: "", value: "v".repeat(200) });
  await load.run("write", WARM_UP_MS);
  const { latenciesMs, elapsedMs } = await load.run("write", MEASURE_MS);
  load.close();
  return latenciesMs.length / elapsedMs * 1000;
}

/** Runs one open-loop load generator process. */
async function runGenerator(
  cluster: string,
  nodes: readonly NodeAt[],
  rate: number,
  seconds: number,
): Promise<ResponseCounts> {
  const map = import.meta.resolve("../../src/npm_import_map.json");
  const flags = ["run", "--quiet", "-A", "--no-check", "--unstable-net", `--import-map=${map}`];
  const args = [cluster, JSON.stringify(nodes), String(rate), String(seconds)];
  const child = new Deno.Command(Deno.execPath(), {
    args: [...flags, import.meta.resolve("./overload_client.ts"), ...args],
    ...{ stdin: "null", stdout: "piped", stderr: "inherit" },
  }).spawn();
  for await (const line of linesOf(child.stdout)) return JSON.parse(line);
  throw new Error("the load generator exited without a report");
}

if (import.meta.main) {
  const option = (name: string, fallback: number): number => {
    const at = Deno.args.indexOf(`--${name}`);
    return at < 0 ? fallback : Number(Deno.args[at + 1]);
  };
  const report = await overload(option("seconds", 60), option("times", 10), Deno.args.includes("--master"));
  console.log(JSON.stringify(report, null, 2));
  Deno.exit(report.violations.length === 0 ? 0 : 1);
}
