import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import type { ConflictMessage, Hello, HelloMessage, SyncMessage } from "../../protocol/messages.ts";
import type { Predecessor, Successor } from "../../protocol/heartbeat.ts";
import { setBounded } from "../../common/bounded_map.ts";
import type { Context } from "../context.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { StorageIdentity } from "./storage_id.ts";

/** Maximum number of reported peers. Without a secret, senders can invent names. */
const MAX_NEWER = 16;

/**
 * Lets a recovered cluster end the clusters that it replaces, which would otherwise serve beside it.
 *
 * The record of those is sent to another cluster only as a reply, and counts only from an address that the receiver has
 * for that name. So a copy that was recovered elsewhere, as in a rehearsal, stops nobody.
 *
 * @internal
 */
export class Succession {
  /** The clusters that this one replaces. `paxos recover` writes them, and later members learn them from heartbeats. */
  predecessors: readonly Predecessor[] = [];
  /** What was reported about each old node that has more than the recovery had. */
  readonly #newer = new Map<string, Diagnostic>();
  #hasEnded = false;

  constructor(
    readonly node: Context,
    private readonly own: Readonly<StorageIdentity>,
    private readonly heartbeats: Heartbeats,
  ) {}

  isReplaced(clusterId: string | undefined): boolean {
    return instanceOf(this.predecessors, clusterId) !== undefined;
  }

  /** Returns the heartbeat field that lists the replaced clusters. */
  heartbeatFields(): Pick<Hello, "predecessors"> {
    return this.predecessors.length === 0 ? {} : { predecessors: this.predecessors };
  }

  /** Handles a heartbeat from a node of this cluster. */
  heartbeatReceived(from: string, { predecessors }: Hello): void {
    if (this.predecessors.length === 0) this.predecessors = predecessors ?? this.predecessors;
    this.#newer.delete(from);
  }

  /**
   * Returns the reply to another cluster. A node that hears no majority claims no members, and so outranks
   * nobody.
   */
  reply(hearsMajority: boolean): ConflictMessage {
    const { predecessors, own: { address }, node: { peers } } = this;
    const members = hearsMajority ? peers.length + 1 : 0;
    return { type: "conflict", ...(predecessors.length > 0 && { successor: { predecessors, address, members } }) };
  }

  /** Handles a message from a node of another cluster. */
  receiveForeign(from: string, clusterId: string, message: SyncMessage | HelloMessage | ConflictMessage): void {
    const recoveredAt = instanceOf(this.predecessors, clusterId);
    if (message.type !== "conflict") {
      const hasAccepted = message.type === "hello" && !!message.hello.progress?.acceptedId;
      if (recoveredAt !== undefined) this.#compare(from, message.instanceNumber + Number(hasAccepted), recoveredAt);
      return;
    }
    const { successor } = message;
    if (successor === undefined || recoveredAt !== undefined) return;
    // A node that was never admitted has nothing to serve, and turns to the new cluster by itself.
    if (!this.own.wasMember || this.#hasEnded || !this.isPeer(from, successor)) return;
    const text = this.reasonToEnd(from, successor);
    if (text === null) return;
    this.#hasEnded = true;
    this.node.out.put({ kind: "retired", text, isReplaced: true, isSuperseded: true });
  }

  /** Returns whether the sender has taken the place of the peer with its name. */
  protected isPeer(name: string, { address, predecessors }: Successor): boolean {
    const { options: { founders }, state: { clusterId, members } } = this.node;
    // A configuration may still name a retired host, where somebody rehearses a recovery. So it counts only for a rival
    // recovery.
    const known = instanceOf(predecessors, clusterId) === undefined ? founders.get(name) : members.find(name)?.address;
    return this.heartbeats.of(name) === null && known === address;
  }

  protected reasonToEnd(from: string, { predecessors, members }: Successor): string | null {
    const { name, peers, instanceNumber, paxos: { acceptor }, state: { clusterId } } = this.node;
    const recoveredAt = instanceOf(predecessors, clusterId);
    if (recoveredAt !== undefined) {
      const reached = instanceNumber + Number(acceptor.acceptedValue?.operations !== undefined);
      return `node ${name} stops, because its cluster was replaced by a recovery, and node ${from} is in the new one; ` +
        (reached > recoveredAt
          ? newerCopy(name, reached, recoveredAt).text
          : "its state file does not go beyond the recovered instance");
    }
    // Both sides compute the same order: the larger cluster, then the later copy, then the first name.
    const mine = latestShared(this.predecessors, predecessors);
    const theirs = latestShared(predecessors, this.predecessors);
    const isOutranked = members > 1 || (members === 1 && (theirs === mine ? from < name : theirs > mine));
    if (mine < 0 || peers.length > 0 || !isOutranked) return null;
    return `node ${name} stops, because the same cluster was recovered twice, and node ${from} goes on; ` +
      `only the state file of node ${name} has what was written to it since` +
      (mine > theirs ? `, and the old instances from ${theirs} to ${mine - 1}` : "");
  }

  #compare(from: string, reached: number, recoveredAt: number): void {
    if (reached <= recoveredAt || this.#newer.has(from)) return;
    const found = newerCopy(from, reached, recoveredAt);
    setBounded(this.#newer, from, found, MAX_NEWER);
    this.node.out.put({ kind: "trouble", text: found.text });
  }

  /** Reports each old node with newer data until it joins, because it stops too soon for anybody to ask it. */
  get troubles(): Diagnostic[] {
    return [...this.#newer.values()];
  }
}

function instanceOf(predecessors: readonly Predecessor[], clusterId: string | undefined): number | undefined {
  return predecessors.find(([id]) => id === clusterId)?.[1];
}

/** Returns the highest instance in `own` of a cluster that both lists name; -1 if there is none. */
function latestShared(own: readonly Predecessor[], other: readonly Predecessor[]): number {
  return Math.max(-1, ...own.filter(([id]) => instanceOf(other, id) !== undefined).map(([, instance]) => instance));
}

function newerCopy(name: string, reached: number, recoveredAt: number): Diagnostic {
  const extent = recoveredAt === 0
    ? "no complete copy of that cluster"
    : `the old cluster up to instance ${recoveredAt}`;
  const text = `the recovery may have lost writes, because it had ${extent}, ` +
    `and the state file of node ${name} goes on to ${reached}`;
  const next = "keep that file and its .log directory, or stop all nodes and recover on its host";
  return diagnostic("newer_copy", name, text, next);
}
