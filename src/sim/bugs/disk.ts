// Planted bugs in saving state, in reserving space for it, and in recovering it after a restart.
import { FollowingNode } from "../../mod.ts";
import { decodeState, encodeState, type NodeState } from "../../node/node_state.ts";
import type { Input, Outside, Store } from "../../node/ports.ts";
import { SpaceGuard } from "../../node/replication/space_guard.ts";
import { compareProposalIds, sameProposalId } from "../../paxos/instance/proposal_id.ts";
import type { Selection } from "../../machine/run/commands/command_runner.ts";
import type { Update } from "../../store/operations.ts";
import { withParts } from "../world/with_parts.ts";
import { Host, type HostOptions } from "../world/host.ts";
import { type BugDefinition, causing, PLAIN, SOURCES, TEXTBOOK, WITH_MASTER, withChange } from "./bug.ts";

const EMPTY_ACCEPTOR = { promisedId: null, acceptedId: null, acceptedValue: null };

class LosesAcceptorStateHost extends Host {
  protected override load(text: string | null): NodeState | null {
    const state = super.load(text);
    return state && { ...state, acceptor: EMPTY_ACCEPTOR };
  }
}

/** Forgets promises to its own proposer, which then restarts at proposal number 1. */
class ReusesProposalIdHost extends Host {
  protected override load(text: string | null): NodeState | null {
    const state = super.load(text);
    return state?.acceptor.promisedId?.node === this.name ? { ...state, acceptor: EMPTY_ACCEPTOR } : state;
  }
}

/** Forgets a promise that came from an accept. */
class LosesImpliedPromiseHost extends Host {
  /** Raises the promise to the accepted ID before saving, because the state file does not allow a lower one. */
  protected override store(): Store {
    const store = super.store();
    return {
      save(state, done) {
        const { promisedId, acceptedId } = state.acceptor;
        const raisedId = compareProposalIds(acceptedId, promisedId) > 0 ? acceptedId : promisedId;
        store.save({ ...state, acceptor: { ...state.acceptor, promisedId: raisedId } }, done);
      },
    };
  }

  protected override load(text: string | null): NodeState | null {
    const state = super.load(text);
    if (state === null) return null;
    const { promisedId, acceptedId } = state.acceptor;
    if (acceptedId === null || !sameProposalId(promisedId, acceptedId)) return state;
    return { ...state, acceptor: { ...state.acceptor, promisedId: null } };
  }
}

/** Starts from a corrupt file with an empty acceptor state. */
class IgnoresCorruptionHost extends Host {
  protected override load(text: string | null): NodeState | null {
    const { beforeRot } = this.disk;
    if (beforeRot === null) return super.load(text);
    this.disk.durable = encodeState({ ...decodeState(beforeRot, this.owner), acceptor: EMPTY_ACCEPTOR }, this.owner);
    this.disk.beforeRot = null;
    return super.load(this.disk.durable);
  }
}

/** Tells the node that its state is durable as soon as the save begins. */
class SendsBeforeSaveHost extends Host {
  protected override store(): Store {
    const store = super.store();
    return {
      save: (state, done) => {
        store.save(state, () => {});
        done(null);
      },
    };
  }
}

/** Saves the instance first and the value later. */
class NonAtomicSaveHost extends Host {
  protected override store(): Store {
    const store = super.store();
    let last: NodeState | null = null;
    return {
      save: (state, done) => {
        const snapshot = last?.snapshot ?? state.snapshot;
        last = state;
        if (snapshot === state.snapshot) store.save(state, done);
        else store.save({ ...state, snapshot }, () => store.save(state, done));
      },
    };
  }
}

/** Keyed by the map of initial members, which all hosts of a cluster share. */
const hostsByCluster = new WeakMap<HostOptions["founders"], ClonesPeerStateHost[]>();

/** After losing its disk, starts from a peer's state file under its old storage ID. */
class ClonesPeerStateHost extends Host {
  #storageId: string | null = null;

  constructor(options: HostOptions, outside: Outside) {
    super(options, outside);
    hostsByCluster.set(options.founders, [...hostsByCluster.get(options.founders) ?? [], this]);
  }

  protected override load(text: string | null): NodeState | null {
    const state = super.load(text);
    this.#storageId ??= state?.memory ?? null;
    const other = hostsByCluster.get(this.options.founders)!.find(({ node }) => node !== null);
    if (state !== null || this.#storageId === null || !other?.disk.durable) return state;
    return { ...decodeState(other.disk.durable, other.owner), memory: this.#storageId };
  }
}

/** Keeps answering peers without saving while its disk hangs. Only clients are blocked. */
class IgnoresHungDiskHost extends Host {
  override push(...inputs: Input[]): void {
    super.push(...inputs.filter(({ kind }) => !this.disk.hung || kind !== "request"));
  }

  protected override store(): Store {
    const store = super.store();
    return { save: (state, done) => this.disk.hung ? done(null) : store.save(state, done) };
  }
}

/** Proposes every update, even if the members report that they have no space for it. */
class IgnoresFreeSpace extends SpaceGuard {
  override select(items: readonly Update[], maxBytes: number): Selection {
    return { ...super.select([], maxBytes), items, spaceLimit: null };
  }
}

export const DISK_BUGS: readonly BugDefinition[] = causing(["agreement"], [
  {
    // A and B accept x. B restarts and has forgotten it. C prepares at B and C, and both report nothing.
    name: "forget-disk",
    rule: "what an acceptor has promised and accepted survives a crash",
    ruleRef: "S1",
    source: "Michael, Ports, Sharma and Szekeres, Recovering Shared Objects Without Stable Storage, DISC 2017",
    ...withChange({ hostClass: LosesAcceptorStateHost, tolerates: ["promises", "chain", "exactly-once"] }, TEXTBOOK),
  },
  {
    // A's accept of v under 1.A reaches B alone. A restarts, prepares 1.A once more at A and C, which report nothing,
    // and gets w chosen under 1.A. The next proposer that asks B finds v under the highest ID.
    name: "reuse-proposal-id",
    rule: "a proposer promises its own ID to itself, durably, before the prepare leaves",
    ruleRef: "S3",
    source: "https://github.com/Tencent/phxpaxos/issues/145",
    ...withChange({
      hostClass: ReusesProposalIdHost,
      tolerates: ["promises", "agreement", "chain", "exactly-once", "linearizability"],
    }),
    kinds: ["proposals"],
  },
  {
    // C accepts y under 2.B without having promised it, and B and C choose y. C restarts and has no promise; it takes
    // A's late accept of x under 1.A. The next proposer that asks A and C finds only x.
    name: "accept-promise-not-saved",
    rule: "the promise that an accept raises is durable, like any other",
    ruleRef: "S2",
    source: SOURCES.example,
    ...withChange({ hostClass: LosesImpliedPromiseHost }),
    kinds: ["promises", "agreement"],
  },
  {
    name: "blank-on-corrupt",
    rule: "a damaged state file is never used: the node refuses to start",
    ruleRef: "S6",
    source: "Alagappan and others, Protocol-Aware Recovery for Consensus-Based Storage, FAST 2018",
    ...withChange({ hostClass: IgnoresCorruptionHost, tolerates: ["promises", "chain", "exactly-once"] }),
  },
  {
    // A and B accept x, but B has answered before its save was durable, and crashes. It comes back without x.
    name: "speak-before-save",
    rule: "nothing leaves a node before the state that it reveals is on stable storage",
    ruleRef: "S1",
    source: SOURCES.storage,
    ...withChange({ hostClass: SendsBeforeSaveHost, tolerates: ["promises", "chain", "exactly-once"] }, TEXTBOOK),
    kinds: ["agreement", "proposals"],
  },
  {
    name: "value-and-index-apart",
    rule: "the value and the instance are saved in one write",
    ruleRef: "S1",
    source: "https://github.com/etcd-io/etcd/blob/main/Documentation/postmortems/v3.5-data-inconsistency.md",
    ...withChange({ hostClass: NonAtomicSaveHost }),
    kinds: ["chain", "linearizability"],
  },
  {
    // A and B accept x. B loses its disk and starts from a copy of C's file, which lacks x. C prepares at B and C.
    name: "starts-from-copy",
    rule: "a node that has lost its disk is admitted again, and never starts from a copy of another node's file",
    ruleRef: "M1",
    source: SOURCES.live,
    ...withChange({ hostClass: ClonesPeerStateHost, tolerates: ["promises", "proposals", "chain", "exactly-once"] }),
  },
  {
    // The master's disk hangs, blocking all requests. It still renews its lease, so no other node can take over.
    name: "hung-disk-leads",
    rule: "a node whose disk hangs says nothing that it would have to save first, not even to renew its lease",
    ruleRef: "S1",
    source: "https://github.com/hashicorp/raft/issues/503",
    ...withChange({
      hostClass: IgnoresHungDiskHost,
      // The node has sent votes that it never saved, so a restart can cause any of these violations.
      tolerates: ["agreement", "promises", "proposals", "chain", "exactly-once", "mastership", "linearizability"],
    }, WITH_MASTER),
    kinds: ["liveness"],
  },
  {
    // All replicas grow alike, so equal disks are full at the same moment.
    name: "grows-until-disks-are-full",
    rule: "a node proposes growth only if a quorum has space for it",
    ruleRef: "A7",
    ...withChange({ nodeClass: withParts(FollowingNode, { SpaceGuard: IgnoresFreeSpace }) }, {
      ...PLAIN,
      faults: ["disks"],
    }),
    kinds: ["liveness"],
  },
]);
