// Planted bugs: what a machine finds on its disk after a restart.
import { decodeState, encodeState, type NodeState } from "../../node/node_state.ts";
import type { Input, Outside, Store } from "../../node/ports.ts";
import { compareProposalIds, sameProposalId } from "../../paxos/proposal_id.ts";
import { SimDisk } from "../world/disk.ts";
import { Host, type HostOptions } from "../world/host.ts";
import { type Bug, changed, SOURCES, WITH_MASTER } from "./bug.ts";

const NOTHING = { promisedId: null, acceptedId: null, acceptedValue: null };

/** Forgets what its acceptor has promised and accepted. */
class ForgetfulHost extends Host {
  protected override load(text: string | null): NodeState | null {
    const state = super.load(text);
    return state && { ...state, acceptor: NOTHING };
  }
}

/** Forgets its own promises, so it starts again with number 1. */
class SelflessHost extends Host {
  protected override load(text: string | null): NodeState | null {
    const state = super.load(text);
    return state?.acceptor.promisedId?.node === this.name ? { ...state, acceptor: NOTHING } : state;
  }
}

/** Forgets a promise that came from an accept. */
class LossyHost extends Host {
  /** The state file does not allow a promise below the accepted ID. */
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

/** Uses a damaged file without its damaged part. */
class CheerfulHost extends Host {
  protected override load(text: string | null): NodeState | null {
    const { beforeRot } = this.disk;
    if (beforeRot === null) return super.load(text);
    this.disk.durable = encodeState({ ...decodeState(beforeRot, this.owner), acceptor: NOTHING }, this.owner);
    this.disk.beforeRot = null;
    return super.load(this.disk.durable);
  }
}

/** Writes one copy in each save. The other one is the state before. */
class SingleCopyHost extends Host {
  protected override createDisk(): SimDisk {
    return new SimDisk((save) => [save % 2]);
  }
}

/** Tells the node that its state is durable as soon as the save begins. */
class HastyHost extends Host {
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
class PiecemealHost extends Host {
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

/** The machines of a cluster. They share the map of founders. */
const neighbours = new WeakMap<HostOptions["founders"], CopyingHost[]>();

/** After losing its disk, uses a copy of a neighbour's state file under its own name. */
class CopyingHost extends Host {
  #memory: string | null = null;

  /** A normal machine that its neighbours can find. */
  constructor(options: HostOptions, outside: Outside) {
    super(options, outside);
    neighbours.set(options.founders, [...neighbours.get(options.founders) ?? [], this]);
  }

  protected override load(text: string | null): NodeState | null {
    const state = super.load(text);
    this.#memory ??= state?.memory ?? null;
    const other = neighbours.get(this.options.founders)!.find(({ node }) => node !== null);
    if (state !== null || this.#memory === null || !other?.disk.durable) return state;
    return { ...decodeState(other.disk.durable, other.owner), memory: this.#memory };
  }
}

/** While its disk hangs, it continues from memory with its peers. Only clients have to wait. */
class RestlessHost extends Host {
  override push(...inputs: Input[]): void {
    super.push(...inputs.filter(({ kind }) => !this.disk.hung || kind !== "request"));
  }

  protected override store(): Store {
    const store = super.store();
    return { save: (state, done) => this.disk.hung ? done(null) : store.save(state, done) };
  }
}

/** Bugs in how a state is saved and found again. */
export const DISK_BUGS: readonly Bug[] = [
  {
    // A and B accept x. B restarts and has forgotten it. C prepares at B and C, and both report nothing.
    name: "forget-disk",
    rule: "what an acceptor has promised and accepted survives a crash",
    ruleRef: "S1",
    source: "Michael, Ports, Sharma and Szekeres, Recovering Shared Objects Without Stable Storage, DISC 2017",
    ...changed({ hostClass: ForgetfulHost, tolerates: ["promises", "chain", "exactly-once"] }),
    kinds: ["agreement"],
  },
  {
    // A's accept of v under 1.A reaches B alone. A restarts, prepares 1.A once more at A and C, which report nothing, and gets w chosen
    // under 1.A. The next proposer that asks B finds v under the highest ID.
    name: "reuse-proposal-id",
    rule: "a proposer promises its own ID to itself, durably, before the prepare leaves",
    ruleRef: "S3",
    source: "https://github.com/Tencent/phxpaxos/issues/145",
    ...changed({
      hostClass: SelflessHost,
      tolerates: ["promises", "agreement", "chain", "exactly-once", "linearizability"],
    }),
    kinds: ["proposals"],
  },
  {
    // C accepts y under 2.B without having promised it, and B and C choose y. C restarts and has no promise; it takes A's late accept of x
    // under 1.A. The next proposer that asks A and C finds only x.
    name: "accept-promise-not-saved",
    rule: "the promise that an accept raises is durable, like any other",
    ruleRef: "S2",
    source: SOURCES.example,
    ...changed({ hostClass: LossyHost }),
    kinds: ["promises", "agreement"],
  },
  {
    name: "blank-on-corrupt",
    rule: "a damaged state file is never used: the node refuses to start",
    ruleRef: "S6",
    source: "Alagappan and others, Protocol-Aware Recovery for Consensus-Based Storage, FAST 2018",
    ...changed({ hostClass: CheerfulHost, tolerates: ["promises", "chain", "exactly-once"] }),
    kinds: ["agreement"],
  },
  {
    // A and B accept x. B loses power, and the newest copy of its state is damaged. It takes the one before, and has forgotten x.
    name: "one-copy-per-save",
    rule: "each save writes two copies, so a power cut and one damaged copy lose no vote",
    ruleRef: "S10",
    source: "Alagappan and others, Protocol-Aware Recovery for Consensus-Based Storage, FAST 2018",
    ...changed({ hostClass: SingleCopyHost, tolerates: ["promises", "chain", "exactly-once"] }),
    kinds: ["agreement"],
  },
  {
    // A and B accept x, but B has answered before its save was durable, and crashes. It comes back without x.
    name: "speak-before-save",
    rule: "nothing leaves a node before the state that it reveals is on stable storage",
    ruleRef: "S1",
    source: SOURCES.storage,
    ...changed({ hostClass: HastyHost, tolerates: ["promises", "chain", "exactly-once"] }),
    kinds: ["agreement", "proposals"],
  },
  {
    name: "value-and-index-apart",
    rule: "the value and the instance are saved in one write",
    ruleRef: "S1",
    source: "https://github.com/etcd-io/etcd/blob/main/Documentation/postmortems/v3.5-data-inconsistency.md",
    ...changed({ hostClass: PiecemealHost }),
    kinds: ["chain", "linearizability"],
  },
  {
    // A and B accept x. B loses its disk, and starts from a copy of C's file, which knows of nothing. C prepares at B and C.
    name: "starts-from-copy",
    rule: "a node that has lost its disk is admitted anew, and never starts from a copy of another node's file",
    ruleRef: "M1",
    source: SOURCES.live,
    ...changed({ hostClass: CopyingHost, tolerates: ["promises", "proposals", "chain", "exactly-once"] }),
    kinds: ["agreement"],
  },
  {
    // The master's disk hangs, and what clients want waits for ever. But it renews its lease, so no other node may choose anything.
    name: "hung-disk-leads",
    rule: "a node whose disk hangs says nothing that it would have to save first, not even to renew its lease",
    ruleRef: "S1",
    source: "https://github.com/hashicorp/raft/issues/503",
    ...changed({
      hostClass: RestlessHost,
      // A restart may break all of these rules, because the node has said what it never saved.
      tolerates: ["agreement", "promises", "proposals", "chain", "exactly-once", "mastership", "linearizability"],
    }, WITH_MASTER),
    kinds: ["liveness"],
  },
];
