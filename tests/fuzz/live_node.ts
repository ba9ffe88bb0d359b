import type { StatusResult } from "../../src/client/client.ts";
import { decodeState, ownerOf } from "../../src/node/node_state.ts";
import { decodeDatagram, encodePeerMessage } from "../../src/protocol/wire/datagram.ts";
import { compareProposalIds } from "../../src/paxos/instance/proposal_id.ts";
import { writeAddress } from "../../src/system/net/addresses.ts";
import { openSocket, receiveAll } from "../../src/system/net/datagram_socket.ts";
import { Random } from "../../src/machine/define/random.ts";
import { StateStore } from "../../src/system/storage/state_store.ts";
import { blocksOf, read } from "../support/documents.ts";
import { Cluster } from "../support/cluster.ts";
import { FAULTY_NODE } from "../torture/node.ts";
import { exampleDatagrams, Mutator } from "./mutation.ts";

export interface NodeReport {
  /** How many datagrams were sent to the node. */
  readonly datagrams: number;
  /** How many datagrams the node sent back. */
  readonly answers: number;
  /** The node's resident memory after each quarter of the run. */
  readonly quartersMiB: readonly number[];
  readonly violations: readonly string[];
}

/** Datagrams between two status checks. More would overflow the node's receive buffer unnoticed. */
const BURST = 100;
/** A node that takes longer to answer is considered hung. */
const TIMEOUT_MS = 20_000;

/**
 * Sends fuzzed datagrams to a running node. With a secret, which the sender lacks, the node must ignore them all.
 * Without one they can pass as peer messages, so it must only survive and never lower its promise or instance.
 */
export async function fuzzNode(seed: number, count: number, secret: boolean): Promise<NodeReport> {
  await using cluster = await Cluster.create({ program: FAULTY_NODE, secret });
  // The example state in storage.md makes the node a voting member.
  const [page] = blocksOf(read("src/docs/internals/storage.md"), "json");
  const state = cluster.names.reduce(
    (text, name, index) => text.replace(`127.0.0.1:${1234 + index}`, writeAddress(cluster.nodes[name]!)),
    page!,
  );
  const store = StateStore.open(cluster.stateFile("A"));
  store.saveState(decodeState(state, ownerOf(state)), { name: "A", cluster: cluster.cluster });
  store.close();
  await cluster.start("A");
  const node = cluster.running.get("A")!;
  const statusOf = () => cluster.client.status("A", { timeoutMs: TIMEOUT_MS });
  const violations: string[] = [];
  let answers = 0;
  using sockets = new DisposableStack();
  const socket = sockets.adopt(openSocket({ hostname: "127.0.0.1", port: 0 }), (socket) => socket.close());
  receiveAll(socket, () => answers++);
  const to: Deno.NetAddr = { transport: "udp", hostname: "127.0.0.1", port: cluster.nodes.A!.port };
  const mutator = new Mutator(new Random(seed), exampleDatagrams(cluster.cluster));

  if (!secret) await confirmState(cluster, to);
  let before = await statusOf();
  const quartersMiB: number[] = [];
  let sent = 0;
  while (sent < count && violations.length === 0) {
    for (let burst = 0; burst < BURST && sent < count; burst++, sent++) await socket.send(mutator.next(), to);
    const now = await Promise.race([statusOf(), node.exited.then(() => null)]);
    if (now === null || before === null) violations.push(`the node does not answer: ${node.tail}`);
    else violations.push(...compare(before, now, secret));
    before = now;
    if (sent >= (quartersMiB.length + 1) * count / 4) quartersMiB.push(residentMiB(node.pid));
  }
  if (secret && answers > 0) violations.push(`an unauthenticated sender got ${answers} answers`);
  if (violations.length === 0) {
    await cluster.kill(["A"], "SIGTERM");
    await cluster.start("A");
    const now = await statusOf();
    if (now === null) violations.push("the node does not answer after its restart");
    else violations.push(...compare(before!, now, secret));
  }
  return {
    datagrams: sent,
    answers,
    quartersMiB,
    violations: violations.map((what) => `after ${sent} datagrams ${what}`),
  };
}

/**
 * Answers the rollback check of A in place of its peers, which are not running. A node without a vote would ignore most
 * messages.
 */
async function confirmState(cluster: Cluster, to: Deno.NetAddr): Promise<void> {
  using sockets = new DisposableStack();
  for (const from of ["B", "C"]) {
    const socket = openSocket({ hostname: "127.0.0.1", port: cluster.nodes[from]!.port });
    sockets.defer(() => socket.close());
    receiveAll(socket, (bytes) => {
      const datagram = decodeDatagram(new TextDecoder().decode(bytes));
      const asked = datagram.kind === "peer" && datagram.message.type === "hello" ? datagram.message.hello : undefined;
      if (asked?.check === undefined) return;
      const hello = {
        memory: `${from.toLowerCase()}1`,
        asks: false,
        recalls: { memory: asked.memory, progress: null },
        answersCheck: asked.check,
      };
      const heartbeat = { type: "hello", instanceNumber: 7, hello } as const;
      const sender = { cluster: cluster.cluster, from, leaseWindowMs: 0 };
      socket.send(new TextEncoder().encode(encodePeerMessage({ ...heartbeat, clusterId: "x7" }, sender)), to);
    });
  }
  await cluster.until("A", "it votes", ({ votes }) => votes);
}

function compare(before: StatusResult, now: StatusResult, isUnauthenticated: boolean): string[] {
  const violations: string[] = [];
  const promise = compareProposalIds(now.promisedId, before.promisedId);
  if (promise < 0) violations.push("the promise is lower than before");
  if (now.nodeInstanceNumber < before.nodeInstanceNumber) violations.push("the instance is lower than before");
  if (isUnauthenticated && (promise !== 0 || now.nodeInstanceNumber !== before.nodeInstanceNumber)) {
    violations.push("an unauthenticated sender changed the state");
  }
  return violations;
}

/** Returns the process's resident memory, or 0 on systems other than Linux. */
export function residentMiB(pid: number): number {
  if (Deno.build.os !== "linux") return 0;
  const pages = Number(Deno.readTextFileSync(`/proc/${pid}/statm`).split(" ")[1]);
  return Math.round(pages * 4096 / 2 ** 20);
}
