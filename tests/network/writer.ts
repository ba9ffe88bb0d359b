// One client that writes again and again, and prints `Commits` as JSON: `writer.ts CONFIG|etcd COUNT PID...`. It counts the packets of its
// own host, and of the hosts of those processes.
import { PaxosClient } from "../../src/client/client.ts";
import { leaderOf } from "../bench/etcd_cluster.ts";
import { EtcdLoad } from "../bench/etcd_load.ts";

/** What commits have taken. */
export interface Commits {
  /** Their times, the shortest first. */
  readonly timesMs: readonly number[];
  /** The IP packets that all hosts have sent meanwhile, per commit. */
  readonly packets: number;
  /** How often a proposer has begun with a new ID meanwhile. Each time costs a round trip. */
  readonly prepares: number;
}

interface Writer {
  /** Returns how long the commit took, in milliseconds. */
  write(): Promise<number>;
  proposalNumber(): Promise<number>;
  close(): void;
}

const VALUE = "x".repeat(200);
const PATIENT = { timeoutMs: 30_000 };
const [target, count, ...pids] = Deno.args;

async function ours(): Promise<Writer> {
  const client = await PaxosClient.fromConfig(target);
  return {
    async write() {
      const beganMs = performance.now();
      const told = await client.propose(VALUE, PATIENT);
      if (told.outcome !== "chosen") throw new Error(told.reason);
      return performance.now() - beganMs;
    },
    proposalNumber: async () => (await client.status("A", PATIENT))!.promisedId!.number,
    close: () => client.close(),
  };
}

async function etcd(): Promise<Writer> {
  const { hostname, port } = await leaderOf(pids.map((_, index) => ({ hostname: `10.77.0.${index + 1}`, port: 2379 })));
  const load = await EtcdLoad.connect(port, 1, VALUE, hostname);
  return { write: () => load.writeOnce(), proposalNumber: () => Promise.resolve(0), close: () => load.close() };
}

function sentPackets(): number {
  const sent = (pid: string) => /eth0:(?:\s*\d+\b){9}\s+(\d+)/.exec(Deno.readTextFileSync(`/proc/${pid}/net/dev`))![1];
  return ["self", ...pids].reduce((sum, pid) => sum + Number(sent(pid)), 0);
}

const writer = await (target === "etcd" ? etcd() : ours());
// The first writes open a session or a connection, and find the master. Nodes that have just met use TCP too for three seconds.
for (const untilMs = performance.now() + 3000; performance.now() < untilMs;) await writer.write();
const [firstNumber, firstPacket] = [await writer.proposalNumber(), sentPackets()];
const timesMs: number[] = [];
while (timesMs.length < Number(count)) timesMs.push(await writer.write());
const packets = (sentPackets() - firstPacket) / timesMs.length;
const prepares = await writer.proposalNumber() - firstNumber;
console.log(JSON.stringify({ timesMs: timesMs.sort((a, b) => a - b), packets, prepares } satisfies Commits));
writer.close();
