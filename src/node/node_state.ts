import { compareProposalIds } from "../paxos/instance/proposal_id.ts";
import type { Snapshot } from "../store/chain_state.ts";
import type { Entry } from "../store/entry.ts";
import type { LogState } from "./log/files.ts";
import type { PeerProgress } from "../protocol/messages.ts";
import type { Predecessor } from "../protocol/heartbeat.ts";
import { PROTOCOL_VERSION } from "../store/protocol_version.ts";
import { sameDurableState } from "../paxos/chain/effect_loop.ts";
import type { DurableState } from "../paxos/chain/ports.ts";
import { fromJson } from "../common/json.ts";
import type { MemberList } from "../store/members.ts";

/**
 * An initial member of a cluster that does not exist yet.
 *
 * @internal
 */
export interface InitialMember {
  readonly name: string;
  readonly address: string;
  readonly memory: string;
  /** The instance at which it would start the cluster. */
  readonly firstInstance: number;
}

/** Everything that is durable. */
export interface NodeState extends DurableState<Entry, Snapshot> {
  /** The storage ID: a random string that distinguishes this file from any other of the same node. */
  readonly memory: string;
  /** Whether this storage ID has ever been in the list of members. */
  readonly wasMember: boolean;
  /**
   * What an empty node contributes to a new cluster. `siblings` lists the initial members if their state files were
   * created together. `replacesDamage` marks a node whose state file was damaged or deleted, and which therefore has a
   * cluster already.
   *
   * @internal
   */
  readonly bootstrap?: {
    readonly firstInstance: number;
    readonly siblings: readonly InitialMember[];
    readonly replacesDamage?: boolean;
  };
  /** The longest lease that may still be valid, in milliseconds; 0 if there is none. */
  readonly leaseWindowMs: number;
  /** The peers' recorded progress, for rollback detection. */
  readonly peers?: readonly PeerProgress[];
  /** A number that grows with each start, for the detection of copies. */
  readonly start?: number;
  /**
   * A change of address that the chain has not recorded yet, and under which the node votes because a quorum has moved.
   */
  readonly move?: { readonly from: string; readonly to: string };
  /** The instance after which a majority had another state. A node with this field neither votes nor serves clients. */
  readonly outvotedAt?: number;
  /**
   * The clusters that a recovery has replaced with this one.
   *
   * @internal
   */
  readonly predecessors?: readonly Predecessor[];
  /**
   * Where the keys and leases are, if `snapshot` has only their digest. `Journal` adds it to a checkpoint.
   *
   * @internal
   */
  readonly log?: LogState;
}

/** The format of the state file: a checkpoint that names the segments with its keys, and the journal after it. */
export const STATE_FORMAT = 6;

/** The state cannot be used. The node must not start without it, because it would forget its promises. */
export class StateDamage extends Error {
  /**
   * `damaged` means that the content is broken, `newer` that a newer program wrote it, and `foreign` that another node
   * or cluster owns it.
   */
  constructor(readonly kind: "damaged" | "newer" | "foreign", message: string) {
    super(message);
    this.name = "StateDamage";
  }
}

/** The owner of a state. No other node or cluster may use it. */
export interface Owner {
  /** The node's name. */
  readonly name: string;
  /** The cluster's name. */
  readonly cluster: string;
}

/** Returns what a node restores. An empty node belongs to no cluster, so it takes the members of its options. */
export function restorable(saved: NodeState, configured: MemberList): NodeState {
  // The server converts its own files before this. A state from any other store arrives unchecked.
  if (typeof saved.snapshot.quota !== "number") {
    throw new Error('the saved state has no quota: see "On a host of your own" in src/docs/reference/upgrading.md');
  }
  return saved.instanceNumber > 0 ? saved : { ...saved, snapshot: { ...saved.snapshot, members: configured } };
}

/** Returns whether both states are the same. */
export function sameState(a: NodeState, b: NodeState): boolean {
  return sameDurableState(a, b) && a.wasMember === b.wasMember && a.memory === b.memory && a.start === b.start &&
    a.leaseWindowMs === b.leaseWindowMs && a.outvotedAt === b.outvotedAt;
}

/**
 * Returns the text of the state file. Throws if the state breaks an invariant, because such a state must never be
 * saved.
 */
export function encodeState(state: NodeState, { name, cluster }: Owner): string {
  checkInvariants(state);
  return JSON.stringify({ format: STATE_FORMAT, cluster, node: name, ...state });
}

export function ownerOf(text: string): Owner {
  const { cluster, node } = parse(text);
  return { name: String(node), cluster: String(cluster) };
}

/** Reads the text of a state file whose checksum is correct. Throws `StateDamage` if it cannot be used. */
export function decodeState(text: string, owner: Owner): NodeState {
  const { format, cluster, node, ...state } = parse(text);
  if (format !== STATE_FORMAT) {
    const found = JSON.stringify(format);
    const message = `it has format ${found}, and this program reads ${STATE_FORMAT}`;
    throw new StateDamage("newer", `${message}: use the program that wrote it`);
  }
  if (node !== owner.name || cluster !== owner.cluster) {
    const whose = `node ${JSON.stringify(node)} of cluster ${JSON.stringify(cluster)}`;
    throw new StateDamage("foreign", `it belongs to ${whose}, and a state is never used by another one`);
  }
  checkInvariants(state);
  const { version } = state.snapshot;
  if (version > PROTOCOL_VERSION) {
    const message = `it has protocol ${version}, and this program has ${PROTOCOL_VERSION}`;
    throw new StateDamage("newer", `${message}: use the program that wrote it`);
  }
  return state;
}

function parse(text: string): NodeState & { format?: unknown; cluster?: unknown; node?: unknown } {
  try {
    return Object(fromJson(text));
  } catch {
    throw new StateDamage("damaged", "it is not JSON");
  }
}

/** Throws `StateDamage` if the state is incomplete or its acceptor is inconsistent. */
export function checkInvariants({ memory, acceptor, instanceNumber, snapshot }: NodeState): void {
  const isWhole = typeof memory === "string" && Number.isInteger(instanceNumber) && snapshot && acceptor;
  if (!isWhole) throw new StateDamage("damaged", "its keys are not those of a state file");
  const { promisedId, acceptedId, acceptedValue } = acceptor;
  if (compareProposalIds(promisedId, acceptedId) < 0) {
    throw new StateDamage("damaged", "its promise is below what it has accepted");
  }
  if ((acceptedId === null) !== (acceptedValue === null)) {
    throw new StateDamage("damaged", "its accepted ID and value do not go together");
  }
}
