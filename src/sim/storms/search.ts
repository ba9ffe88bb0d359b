import { compareProposalIds, type ProposalId } from "../../paxos/instance/proposal_id.ts";
import { leaseOf } from "../faults/targeted_faults.ts";
import { textOf } from "../checkers/true_chain.ts";
import type { Host } from "../world/host.ts";
import { Random } from "../../machine/define/random.ts";
import { type Genes, Storm, type StormResult, type Subject } from "./storm.ts";

/** Parameters of the coverage-guided search. */
interface Guidance {
  /** The number of seeds in a block. A storm depends only on earlier seeds of its block. */
  readonly block: number;
  /** Number of storms at the start of a block that run from scratch. Most later ones fork an earlier storm. */
  readonly fresh: number;
  /** Number of corpus entries to sample. The one with the highest score is forked. */
  readonly tournamentSize: number;
}

const GUIDANCE: Guidance = { block: 50, fresh: 10, tournamentSize: 1 };

/** Electing two masters takes several rare steps, so lease storms need longer chains of forks. */
const LEASE_GUIDANCE: Guidance = { block: 1000, fresh: 30, tournamentSize: 8 };

function guidanceOf({ aimed }: Subject): Guidance {
  return aimed ? LEASE_GUIDANCE : GUIDANCE;
}

/** Returns the number of consecutive seeds that share a corpus. */
export function blockOf(subject: Subject): number {
  return guidanceOf(subject).block;
}

interface Seen {
  readonly score: number;
  readonly event: number;
}

/**
 * Coverage-guided search over storms. A storm that reaches a new abstract state joins the corpus. Later storms in the
 * same block of seeds replay it up to that state, then continue with different random numbers.
 *
 * The abstract state records which nodes are down or behind, and how their promises and accepted values compare.
 */
export class Search {
  readonly #guidance: Guidance;
  #block = -1;
  #next = 0;
  #seen = new Set<number>();
  #corpus: { readonly genes: Genes; readonly score: number }[] = [];

  /** `subject` is the cluster to test. */
  constructor(readonly subject: Subject = {}) {
    this.#guidance = guidanceOf(subject);
  }

  /** Runs the storm of a seed, an integer from 0. The same seed always gives the same storm. */
  run(seed: number): StormResult {
    const { block: size } = this.#guidance;
    const block = Math.floor(seed / size);
    if (block !== this.#block || seed < this.#next) {
      this.#block = block;
      this.#next = block * size;
      this.#seen.clear();
      this.#corpus = [];
    }
    while (this.#next < seed) this.#runNext();
    return this.#runNext();
  }

  #runNext(): StormResult {
    const seed = this.#next++;
    const seen = new Map<number, Seen>();
    const storm: Storm = new Storm(this.#genesFor(seed), this.subject, (event, atMs) => {
      // The liveness phase uses no randomness, so forking there gains nothing.
      if (atMs >= storm.stormMs) return;
      if (event.kind !== "saved" && event.kind !== "crash" && event.kind !== "restart") return;
      const { state, score } = abstractState([...storm.world.hosts.values()]);
      if (!seen.has(state)) seen.set(state, { score, event: storm.world.events });
    });
    const result = storm.run();
    this.#addToCorpus(storm.genes, seen);
    return result;
  }

  #genesFor(seed: number): Genes {
    const random = new Random(seed, 3);
    const { block, fresh, tournamentSize } = this.#guidance;
    if (seed % block < fresh || this.#corpus.length === 0 || random.chance(0.1)) return { seed, forks: [] };
    let parent = random.pick(this.#corpus);
    for (let more = tournamentSize - 1; more > 0; more--) {
      const other = random.pick(this.#corpus);
      if (other.score > parent.score) parent = other;
    }
    return fork(parent.genes, seed);
  }

  /** Adds the storm to the corpus, truncated at its highest-scoring new state. */
  #addToCorpus(genes: Genes, seen: ReadonlyMap<number, Seen>): void {
    let best: Seen | undefined;
    for (const [state, candidate] of seen) {
      if (this.#seen.has(state)) continue;
      this.#seen.add(state);
      if (candidate.score > (best?.score ?? 0)) best = candidate;
    }
    if (best !== undefined) this.#corpus.push({ genes: truncate(genes, best.event), score: best.score });
  }
}

/** Returns the storm up to this event, so that another can continue from there. */
function truncate({ seed, forks }: Genes, atEvent: number): Genes {
  return { seed, forks: [...forks.filter((fork) => fork.atEvent < atEvent), { atEvent, seed }] };
}

function fork({ seed, forks }: Genes, chance: number): Genes {
  return { seed, forks: [...forks.slice(0, -1), { atEvent: forks.at(-1)!.atEvent, seed: chance }] };
}

/** Hashes the cluster's abstract state, and scores how close it is to a safety violation. */
function abstractState(hosts: readonly Host[]): { readonly state: number; readonly score: number } {
  const instances = hosts.map(({ node }) => node?.instanceNumber ?? -1);
  const top = Math.max(...instances);
  const values: string[] = [];
  let highest: ProposalId | null = null;
  for (const { node } of hosts) {
    if (node === null || node.instanceNumber < top) continue;
    const { acceptor, proposer } = node.paxos;
    if (compareProposalIds(acceptor.promisedId, highest) > 0) highest = acceptor.promisedId;
    for (const entry of [acceptor.acceptedValue, proposer.accept?.value ?? null]) {
      if (entry !== null && !values.includes(textOf(entry))) values.push(textOf(entry));
    }
  }
  const indexOf = (entry: object | null) => entry === null ? -1 : values.indexOf(textOf(entry));
  let state = hosts.length;
  let missing = 0;
  hosts.forEach(({ node, paused }, index) => {
    if (node === null || paused) missing++;
    const behind = Math.min(top - instances[index]!, 2);
    let token = node === null ? 0 : behind > 0 ? behind : 3;
    if (token === 3) {
      const { acceptor, proposer } = node!.paxos;
      token = 8 + (compareProposalIds(acceptor.promisedId, highest) < 0 ? 1 : 0) +
        2 * (compareProposalIds(acceptor.acceptedId, acceptor.promisedId) < 0 ? 1 : 0) +
        4 * (indexOf(acceptor.acceptedValue) + 1) +
        32 *
          (proposer.proposalId === null ? 0 : proposer.accept === null ? 1 : 2 + indexOf(proposer.accept.value));
    }
    state = mix(state, token + (paused ? 7 : 0));
  });
  const leases = abstractLeases(hosts);
  if (leases !== null) state = mix(state, leases.state);
  const score = values.length < 2 ? 0 : 2 * values.length + Math.min(missing, 1);
  return { state, score: score + (leases?.score ?? 0) };
}

/** Hashes each node's view of the lease. The score grows with the nodes that are free to elect a second master. */
function abstractLeases(hosts: readonly Host[]): { readonly state: number; readonly score: number } | null {
  let state = 0;
  let hasLeases = false;
  let masterAt = Infinity;
  let waiting = 0;
  const freeAt: number[] = [];
  for (const { name, node } of hosts) {
    const lease = leaseOf(node);
    if (node === null || lease === null) continue;
    hasLeases = true;
    const nowMs = node.env.now();
    const holder = lease.holder(nowMs)?.node ?? null;
    const waits = lease.waitMs(nowMs) > 0;
    const isMaster = lease.isMaster(nowMs);
    const known = holder === null ? 0 : 1 + hosts.findIndex((host) => host.name === holder);
    state = mix(state, 4 * known + (waits ? 2 : 0) + (isMaster ? 1 : 0));
    if (isMaster) masterAt = node.instanceNumber;
    if (waits) waiting++;
    else if (holder === null || (holder === name && !isMaster)) freeAt.push(node.instanceNumber);
  }
  if (!hasLeases) return null;
  // A node that has passed the instance of the lease should know the lease. If it does not, a second master is likely.
  const unbound = freeAt.filter((instanceNumber) => instanceNumber >= masterAt).length;
  state = mix(state, unbound);
  return { state, score: masterAt < Infinity ? 16 * unbound + 4 * freeAt.length + waiting : 0 };
}

function mix(state: number, token: number): number {
  return (Math.imul(state, 0x9e3779b1) + token) >>> 0;
}
