import type { StatusResult } from "../../src/client/client.ts";
import { compareProposalIds } from "../../src/paxos/proposal_id.ts";
import { writeAddress } from "../../src/net/addresses.ts";
import { openSocket, receiveAll } from "../../src/net/datagram_socket.ts";
import { Random } from "../../src/machine/random.ts";
import { StateStore } from "../../src/storage/state_store.ts";
import { blocksOf, read } from "../support/documents.ts";
import { Cluster } from "../support/cluster.ts";
import { FAULTY_NODE } from "../torture/node.ts";
import { Mutator, realTraffic } from "./mutation.ts";

/** What came of it. */
export interface NodeReport {
  /** How many datagrams were sent to the node. */
  readonly datagrams: number;
  /** How many answers their sender got. */
  readonly answers: number;
  /** The memory of the node after each quarter of them, in MiB. */
  readonly quartersMiB: readonly number[];
  /** What is wrong, a sentence each. */
  readonly violations: readonly string[];
}

/** After so many datagrams the node is asked how it is: a socket holds no more, and what does not fit is lost unseen. */
const BURST = 100;
/** A node that takes longer to answer hangs, in milliseconds. */
const PATIENCE_MS = 20_000;

/**
 * Sends that many datagrams to a node that runs. If there is a secret, their sender does not know it: it must get no answer and change
 * nothing. Without one everybody on this machine may speak as a peer: then promise and instance may only grow, and the node lives on.
 */
export async function fuzzNode(seed: number, count: number, secret: boolean): Promise<NodeReport> {
  await using cluster = await Cluster.create({ program: FAULTY_NODE, secret });
  // With the state on the page about formats the node is a member, so that it votes.
  const [page] = blocksOf(read("src/docs/reference/formats.md"), "json");
  const state = cluster.names.reduce(
    (text, name, index) => text.replace(`127.0.0.1:${1234 + index}`, writeAddress(cluster.nodes[name]!)),
    page!,
  );
  const store = StateStore.open(cluster.stateFile("A"));
  store.save(JSON.stringify({ ...JSON.parse(state), cluster: cluster.cluster }));
  store.close();
  await cluster.start("A");
  const node = cluster.running.get("A")!;
  const statusOf = () => cluster.client.status("A", { timeoutMs: PATIENCE_MS });
  const violations: string[] = [];
  let answers = 0;
  using sockets = new DisposableStack();
  const socket = sockets.adopt(openSocket({ hostname: "127.0.0.1", port: 0 }), (socket) => socket.close());
  receiveAll(socket, () => answers++);
  const to: Deno.NetAddr = { transport: "udp", hostname: "127.0.0.1", port: cluster.nodes.A!.port };
  const mutator = new Mutator(new Random(seed), realTraffic(cluster.cluster));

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
  if (secret && answers > 0) violations.push(`a stranger got ${answers} answers`);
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

function compare(before: StatusResult, now: StatusResult, isStranger: boolean): string[] {
  const wrong: string[] = [];
  const promise = compareProposalIds(now.promisedId, before.promisedId);
  if (promise < 0) wrong.push("the promise is lower than before");
  if (now.nodeInstanceNumber < before.nodeInstanceNumber) wrong.push("the instance is lower than before");
  if (isStranger && (promise !== 0 || now.nodeInstanceNumber !== before.nodeInstanceNumber)) {
    wrong.push("a stranger has changed the state");
  }
  return wrong;
}

/** The memory that the process uses, in MiB; 0 if the system does not say. */
export function residentMiB(pid: number): number {
  if (Deno.build.os !== "linux") return 0;
  const pages = Number(Deno.readTextFileSync(`/proc/${pid}/statm`).split(" ")[1]);
  return Math.round(pages * 4096 / 2 ** 20);
}
