// Writes sequentially and prints `Commits` as JSON: `writer.ts CONFIG|etcd COUNT PID...`. Counts the packets sent by
// its own host and by the hosts of the given processes.
import { PaxosClient } from "../../src/client/client.ts";
import { leaderOf } from "../bench/etcd_cluster.ts";
import { call, EtcdConnection, field } from "../bench/etcd_connection.ts";
import { sleep } from "../support/until.ts";

/** Measurements of a series of commits. */
export interface Commits {
  /** Latencies in ascending order. */
  readonly timesMs: readonly number[];
  /** IP packets per commit, summed over all hosts. */
  readonly packets: number;
  /** IP packets per millisecond without writes: heartbeats and synchronization. */
  readonly idleRate: number;
  /** The number of prepare phases, each of which costs a round trip. */
  readonly prepares: number;
}

interface Writer {
  /** Returns how long the commit took, in milliseconds. */
  write(): Promise<number>;
  proposalNumber(): Promise<number>;
  close(): void;
}

const VALUE = "x".repeat(200);
const LONG_TIMEOUT = { timeoutMs: 30_000 };
const [target, count, ...pids] = Deno.args;

async function paxos(): Promise<Writer> {
  const client = await PaxosClient.fromConfig(target);
  // Like etcd's writer, this one writes at the leader, which is whichever node has proposed last. A client stays with
  // the node that has answered it, and a follower would add two packets to each commit.
  await client.propose(VALUE, LONG_TIMEOUT);
  const leader = (await client.status("A", LONG_TIMEOUT))!.promisedId!.node;
  await client.propose(VALUE, { ...LONG_TIMEOUT, node: leader });
  return {
    async write() {
      const beganMs = performance.now();
      const result = await client.propose(VALUE, LONG_TIMEOUT);
      if (result.outcome !== "chosen") throw new Error(result.reason);
      return performance.now() - beganMs;
    },
    proposalNumber: async () => (await client.status(leader, LONG_TIMEOUT))!.promisedId!.number,
    close: () => client.close(),
  };
}

async function etcd(): Promise<Writer> {
  const { hostname, port } = await leaderOf(pids.map((_, index) => ({ hostname: `10.77.0.${index + 1}`, port: 2379 })));
  const connection = await EtcdConnection.open(port, hostname);
  const put = call("Put", field(1, "key"), field(2, VALUE));
  return {
    async write() {
      const beganMs = performance.now();
      if (await connection.ask(put) === null) throw new Error("etcd has refused a write");
      return performance.now() - beganMs;
    },
    proposalNumber: () => Promise.resolve(0),
    close: () => connection.close(),
  };
}

function sentPackets(): number {
  const sent = (pid: string) => /eth0:(?:\s*\d+\b){9}\s+(\d+)/.exec(Deno.readTextFileSync(`/proc/${pid}/net/dev`))![1];
  return ["self", ...pids].reduce((sum, pid) => sum + Number(sent(pid)), 0);
}

const writer = await (target === "etcd" ? etcd() : paxos());
// Warm up: open a session, find the master, and outlast the three seconds in which new peers also use TCP.
for (const untilMs = performance.now() + 3000; performance.now() < untilMs;) await writer.write();
const firstNumber = await writer.proposalNumber();
// That request has opened a TCP connection, whose packets belong to no commit.
for (let write = 0; write < 3; write++) await writer.write();
const firstPacket = sentPackets();
const timesMs: number[] = [];
while (timesMs.length < Number(count)) timesMs.push(await writer.write());
const packets = (sentPackets() - firstPacket) / timesMs.length;
const prepares = await writer.proposalNumber() - firstNumber;
const idleSinceMs = performance.now();
const idlePacket = sentPackets();
await sleep(2000);
const idleRate = (sentPackets() - idlePacket) / (performance.now() - idleSinceMs);
console.log(JSON.stringify({ timesMs: timesMs.sort((a, b) => a - b), packets, idleRate, prepares } satisfies Commits));
writer.close();
