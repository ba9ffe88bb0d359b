import type { ProposalId } from "../paxos/instance/proposal_id.ts";

/** The size of the replicated state, and its limits. */
export interface StoreUsage {
  /** The size of all keys and values. */
  readonly bytes: number;
  /** The size beyond which writes that add data are refused. Keys with a lease may exceed it a little. */
  readonly maxBytes: number;
  /** The quota, which equals `maxBytes`. */
  readonly quota?: number;
  /** The number of keys. */
  readonly keys: number;
  /** The number of key leases. */
  readonly leases: number;
  /** The size of the key leases. */
  readonly leaseBytes: number;
  /** The size beyond which grants are refused. */
  readonly maxLeaseBytes: number;
  /** An estimate of how much of the store each token's commands have added, the largest first. */
  readonly commandBytes?: readonly (readonly [token: string, bytes: number])[];
  /** An estimate of the memory that this node's indexes take. They do not count towards `bytes`. */
  readonly indexBytes?: number;
  /**
   * The most weight that the store may gain until no quorum has space, and the member and resource that limit it.
   *
   * @internal
   */
  readonly room?: { readonly weight: number; readonly name: string; readonly resource: string };
}

/** Compares one limit of a node's host with what the store needs, by estimate. */
export interface CapacityReport {
  /** `memory`, `heap` or `disk`. */
  readonly resource: string;
  /**
   * `ok` if a full store fits, `notice` if it would not, and `warning` if the present one nearly exhausts the limit
   * too.
   */
  readonly level: string;
  /** What the node may use. For `disk`, this is the free space plus that of the store. */
  readonly limitBytes: number;
  /** What it needs now. For `disk`, this includes the second copy that a transfer may write. */
  readonly neededBytes: number;
  /** What it needs when the store is full. */
  readonly neededAtQuotaBytes: number;
  /** For `disk`, the free space. */
  readonly freeBytes?: number;
}

/** The progress of a node that receives the store from a peer. */
export interface TransferReport {
  /** The peer that was asked last. */
  readonly from: string;
  /** The number of keys that the node has. */
  readonly keys: number;
  /** The size of the keys and values that the node has. */
  readonly bytes: number;
  /** The number of keys that the peer has. */
  readonly totalKeys: number;
  /** The size of the keys and values that the peer has. */
  readonly totalBytes: number;
  /** How many instances of changes are still missing. */
  readonly instancesBehind: number;
}

/** The version of the state machine and the progress of its deploy, or the node's protocol. */
export interface VersionReport {
  /** The version in use. */
  readonly version: number;
  /** The next version that this node supports, or `null`. It takes effect once every member supports it. */
  readonly next: number | null;
  /** The members that are not known to have the next version; if there is none, those that lack the current one. */
  readonly lacking: readonly string[];
}

/** The secrets of a node, and who uses them. */
export interface SecretsReport {
  /** The secrets' fingerprints. The first secret encrypts; `none` stands for unprotected messages. */
  readonly fingerprints: readonly string[];
  /** Whether signed but unencrypted messages are accepted. */
  readonly allowsSigned: boolean;
  /** Hosts with recent clients that did not encrypt with the first secret. */
  readonly stragglers: readonly StaleKeyClient[];
}

/** A host whose client uses a secret other than the node's first, or signs without encrypting. */
export interface StaleKeyClient {
  /** Its address. */
  readonly host: string;
  /** The fingerprint of the client's secret. */
  readonly fingerprint: string;
  /** Whether the client only signs. */
  readonly signs: boolean;
  /** The time since its last request, in milliseconds. */
  readonly heardMs: number;
}

/** The connection to one peer. */
export interface PeerReport {
  /** The peer. */
  readonly name: string;
  /** The time since the last message from it, in milliseconds; `null` if none has arrived since this node started. */
  readonly heardMs: number | null;
  /** Whether it has answered for this request; `null` if it was not asked. */
  readonly answers: boolean | null;
}

/** The part of a promise that determines which value is proposed. */
export interface PromiseRecord {
  /** The acceptor that promised. */
  readonly acceptor: string;
  /** The highest proposal that the acceptor had accepted in this instance when it promised. */
  readonly acceptedId: ProposalId | null;
}

/** How an instance was decided, as seen by one node. */
export interface Decision {
  /** The instance. */
  readonly instanceNumber: number;
  /** The proposal that was chosen. */
  readonly proposalId: ProposalId;
  /** The entry as `describeEntry` formats it. A long text is truncated. */
  readonly text: string;
  /**
   * The entry for people, with its conditions and the updates that had no effect. Absent if it equals `text`.
   */
  readonly description?: string;
  /**
   * The acceptors whose votes this node had seen when it learned the decision. Perhaps only the proposer has seen a
   * quorum.
   */
  readonly acceptedBy: readonly string[];
  /** The promises behind the proposal; `null` on nodes that did not make it. */
  readonly promises: readonly PromiseRecord[] | null;
  /** Whether phase 1 was skipped by reusing promises from an earlier instance. */
  readonly promisedEarlier: boolean;
}
