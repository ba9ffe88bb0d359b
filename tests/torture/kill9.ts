// `kill -9` of one node, over and over, while a peer of the test's making writes through it as fast as it votes:
//
//   deno run -A --import-map=src/npm_import_map.json tests/torture/kill9.ts [KILLS]
import { writeAddress } from "../../src/net/addresses.ts";
import { StateStore } from "../../src/storage/state_store.ts";
import { Cluster } from "../support/cluster.ts";
import { DrivingPeer } from "./driving_peer.ts";
import { FAULTY_NODE } from "./node.ts";
import { pause } from "./tormentor.ts";

/** What came of it. */
export interface KillReport {
  /** How many promises and votes the node gave. */
  readonly answers: number;
  /** How many instances were chosen through it. */
  readonly instances: number;
  /** What is wrong, a sentence each. */
  readonly violations: readonly string[];
}

/** One run in so many ends while the node starts. */
const RUNS_PER_EARLY_END = 10;
/** A node that has voted is killed this long after at the latest, in milliseconds. */
const LONGEST_RUN_MS = 40;
/** A node must be up, and vote, within this time, in milliseconds. */
const PATIENCE_MS = 30_000;

/** Kills the node that often, and starts it again each time. `meddle` is called before each start, with the path of the state file. */
export async function killNode(kills: number, meddle: (path: string) => void = () => {}): Promise<KillReport> {
  await using cluster = await Cluster.create({ program: FAULTY_NODE });
  const path = cluster.stateFile("A");
  const { A, B } = cluster.nodes;
  // The cluster is founded already: so the node votes as soon as it runs.
  const members = cluster.names.map((name) => {
    const address = writeAddress(cluster.nodes[name]!);
    return { name, address, memory: name.toLowerCase(), since: 0 };
  });
  const store = StateStore.open(path);
  store.save(JSON.stringify({
    ...{ format: 2, cluster: cluster.cluster, node: "A", memory: "a", wasMember: true, instanceNumber: 1 },
    snapshot: { members: { members, removed: [] }, sessions: [], watermark: -1, machine: [] },
    acceptor: { promisedId: null, acceptedId: null, acceptedValue: null },
    leaseWindowMs: 0,
  }));
  store.close();
  const peer = new DrivingPeer(cluster.cluster, B!.port, A!.port, 1);
  try {
    for (let run = 0; run <= kills && peer.violations.length === 0; run++) {
      meddle(path);
      const vote = peer.nextVote();
      const started = cluster.start("A");
      if (run > 0 && run % RUNS_PER_EARLY_END === 0) {
        await Promise.race([started, pause(Math.random() * 300)]);
        started.catch(() => {});
      } else {
        await started;
        const late = AbortSignal.timeout(PATIENCE_MS);
        const isLate = new Promise<never>((_, reject) => late.addEventListener("abort", () => reject(late.reason)));
        await Promise.race([vote, isLate]);
        await pause(Math.random() * LONGEST_RUN_MS);
      }
      const [code] = await cluster.kill(["A"]);
      if (code !== 128 + 9) peer.violations.push(`run ${run}: the node has ended by itself with exit code ${code}`);
    }
  } finally {
    peer.close();
  }
  return { answers: peer.answers, instances: peer.instanceNumber, violations: peer.violations };
}

if (import.meta.main) {
  const report = await killNode(Number(Deno.args[0] ?? 200));
  console.log(JSON.stringify(report, null, 2));
  Deno.exit(report.violations.length === 0 ? 0 : 1);
}
