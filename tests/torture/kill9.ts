// Repeatedly kills one node with SIGKILL while a scripted peer proposes as fast as the node can vote:
//
//   deno run -A --import-map=src/npm_import_map.json tests/torture/kill9.ts [KILLS]
import { Random } from "../../src/machine/define/random.ts";
import { Cluster } from "../support/cluster.ts";
import { sleep } from "../support/until.ts";
import { ScriptedProposer } from "./scripted_proposer.ts";
import { FAULTY_NODE } from "./node.ts";

export interface KillReport {
  /** How many promises and votes the node sent. */
  readonly answers: number;
  /** How many instances were decided. */
  readonly instances: number;
  readonly violations: readonly string[];
}

/** Every Nth run is killed during startup. */
const RUNS_PER_STARTUP_KILL = 10;
/** Maximum delay between the node's first vote and the kill. */
const LONGEST_RUN_MS = 40;
/** A restarted node must vote within this time. */
const TIMEOUT_MS = 30_000;

/** Kills and restarts the node `kills` times. `beforeStart` receives the state file's path before each start. */
export async function killNode(kills: number, beforeStart: (path: string) => void = () => {}): Promise<KillReport> {
  await using cluster = await Cluster.create({ program: FAULTY_NODE });
  const path = cluster.stateFile("A");
  const { A, B } = cluster.nodes;
  // The scripted peer takes the place of a real member.
  await cluster.start();
  await cluster.founded();
  await cluster.client.propose("first", { node: "A", timeoutMs: TIMEOUT_MS });
  const { members, nodeInstanceNumber } = (await cluster.client.status("A", { timeoutMs: TIMEOUT_MS }))!;
  await cluster.kill(cluster.names, "SIGTERM");
  const member = { port: B!.port, storageId: members.find(({ name }) => name === "B")!.memory! };
  const peer = new ScriptedProposer(cluster.cluster, member, A!.port, nodeInstanceNumber);
  const random = new Random(1);
  try {
    for (let run = 0; run <= kills && peer.violations.length === 0; run++) {
      beforeStart(path);
      const vote = peer.nextVote();
      const started = cluster.start("A");
      if (run > 0 && run % RUNS_PER_STARTUP_KILL === 0) {
        await Promise.race([started, sleep(random.between(0, 300))]);
        started.catch(() => {});
      } else {
        await started;
        const timeout = AbortSignal.timeout(TIMEOUT_MS);
        const timedOut = new Promise<never>((_, reject) =>
          timeout.addEventListener("abort", () => reject(timeout.reason))
        );
        await Promise.race([vote, timedOut]);
        await sleep(random.between(0, LONGEST_RUN_MS));
      }
      const [code] = await cluster.kill(["A"]);
      if (code !== 128 + 9) peer.violations.push(`run ${run}: the node exited unexpectedly with code ${code}`);
    }
  } finally {
    peer.close();
  }
  return { answers: peer.answers, instances: peer.instanceNumber - nodeInstanceNumber, violations: peer.violations };
}

if (import.meta.main) {
  const report = await killNode(Number(Deno.args[0] ?? 200));
  console.log(JSON.stringify(report, null, 2));
  Deno.exit(report.violations.length === 0 ? 0 : 1);
}
