// Replicas that have applied the same instances must have the same state. Each node hashes its state after some
// instances, and sends the latest checksums in its heartbeats. Only those of one instance can be compared, so busy
// nodes hash at multiples of a power of two, and quiet ones also wherever they stand.
//
// A node is outvoted if a majority of the members has one checksum for an instance, and it has another. It then
// withdraws: its member list and promises may be as wrong as its values, so it must not vote, and its file is evidence,
// so it must not catch up.
//
// States of this node:
// - Taking part: to withdrawn when it is outvoted.
// - Withdrawn (`outvotedAt` is set): it exchanges only heartbeats and polls, also after a restart. It returns only if
//   so many nodes have withdrawn that no quorum would be left.
//
// States of a peer (`#differences`):
// - Not known to differ: at first, after a matching checksum, and after this node has installed a snapshot.
// - Differing: the latest common instance has two checksums. The report waits up to `VERDICT_INTERVALS` for a majority.
// - Outvoted: a majority sides with this node. The peer is reported, but must withdraw by itself.
//
// Invariants (M17 in safety.md):
// - Without a majority for one checksum, nobody withdraws.
// - A peer's checksums count only if it holds its seat and has not withdrawn.
import type { Hello, PeerMessage, StateChecksum } from "../../protocol/messages.ts";
import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import type { Context } from "../context.ts";
import { fnv1a } from "../../common/hash.ts";
import type { Heartbeats } from "../membership/heartbeats.ts";
import type { Snapshot } from "../../store/chain_state.ts";
import type { NodeState } from "../node_state.ts";

/** How many instances lie between two checksums at most. */
export const CHECKSUM_INSTANCES = 1024;
/** How many checksums to remember. In a busy cluster, the last one that a peer has sent is several checksums old. */
const MAX_KEPT = 64;
/**
 * How many recent checksums, and how many regular ones, a heartbeat carries. A verdict needs those of a majority for
 * one instance.
 */
const MAX_SENT = 8;
/** A node that has applied at most this many instances in a sync interval is quiet, and takes an extra checksum. */
const QUIET_INSTANCES = 16;
/**
 * After this many times `#spacing` instances in one sync interval, the spacing is `CHECKSUM_INSTANCES` for the rest of
 * it.
 */
const BURST_SPACINGS = 2;
/** How much of the state a quiet node hashes per sync interval on average, in UTF-16 units. */
const QUIET_UNITS = 250_000;
/**
 * How long to wait for a majority's checksums before reporting a difference without a culprit, in units of
 * `syncIntervalMs`.
 */
const VERDICT_INTERVALS = 6;

const MACHINE_ADVICE =
  "If the state machine is your own, compare its files, and test it with `paxos sim --node FILE.ts`";
const RECOVERY_ADVICE = "choose the node whose state to keep; stop all nodes; " +
  'set "join": true in every configuration (`paxos init --join`, or PAXOS_JOIN=true if you use PAXOS_NODES); ' +
  "on the host of that node, run " +
  "`paxos recover NODE --from STATE_FILE` with its own state file, and start it; move the other nodes' state files away and start them";

/** A peer's state differs from this node's. */
interface Difference {
  /** The storage ID that differed. The difference says nothing about one that replaces it. */
  readonly memory: string;
  /** The latest instance whose checksums differed. */
  readonly instanceNumber: number;
  readonly sinceMs: number;
  /** Whether a majority has sided with this node. */
  readonly isOutvoted: boolean;
}

/**
 * Detects diverged replicas, as caused by a state machine that reads its host's clock or files, or by an undetected
 * copy of a disk.
 *
 * @internal
 */
export class StateChecksums {
  /** The instance after which a majority had another state than this node, while the node has withdrawn. */
  outvotedAt: number | undefined;
  #kept: StateChecksum[] = [];
  /** By peer, until a later comparison succeeds. */
  readonly #differences = new Map<string, Difference>();
  #instanceAtLastInterval = 0;
  /** What the last extra checksum still owes to the budget of `QUIET_UNITS`. The next one waits for 0. */
  #unitsOverBudget = 0;
  /** The length of the text that was last hashed. */
  #lastUnits = 0;
  /**
   * The distance between checksums at the recent load. It is a power of two, so nodes with different estimates share
   * instances.
   */
  #spacing = CHECKSUM_INSTANCES;

  constructor(readonly node: Context, private readonly heartbeats: Heartbeats) {}

  /** The latest checksum, if there is one. */
  get newest(): StateChecksum | undefined {
    return this.#kept.at(-1);
  }

  /** Restores the verdict. */
  restore({ outvotedAt }: NodeState): void {
    this.outvotedAt = outvotedAt;
  }

  /** Returns whether the message may be sent or received. An outvoted node exchanges only heartbeats and polls. */
  allows(message: PeerMessage): boolean {
    if (this.outvotedAt === undefined) return true;
    return ["hello", "probe", "position_request", "position"].includes(message.type);
  }

  /** Returns the heartbeat fields with the latest checksums, or with the verdict. */
  heartbeatFields(): Pick<Hello, "checksum" | "earlierChecksums" | "outvotedAt"> {
    const { newest, outvotedAt } = this;
    if (newest === undefined) return outvotedAt === undefined ? {} : { outvotedAt };
    const earlier = this.#kept.slice(0, -1);
    // Extra checksums come in bursts, which must not displace the regular ones that all nodes take.
    const regular = earlier.filter(({ instanceNumber }) => (instanceNumber + 1) % QUIET_INSTANCES === 0);
    const sent = new Set([...regular.slice(-MAX_SENT), ...earlier.slice(-MAX_SENT)]);
    const earlierChecksums = [...sent].map(({ instanceNumber, sum }) => [instanceNumber, sum] as const);
    return {
      checksum: newest,
      ...(outvotedAt === undefined ? earlierChecksums.length > 0 && { earlierChecksums } : { outvotedAt }),
    };
  }

  /** Call this when the node has applied an instance. */
  applied(instanceNumber: number): void {
    // While a difference is unresolved, hash every instance, because the extra checksums of quiet nodes seldom coincide
    // on a majority.
    const isWanted = this.#differences.size > 0 && this.#isQuiet &&
      [...this.#differences.values()].some((difference) => this.#awaitsVerdict(difference));
    const isBurst = instanceNumber - this.#instanceAtLastInterval > BURST_SPACINGS * this.#spacing;
    if (isWanted || (instanceNumber + 1) % (isBurst ? CHECKSUM_INSTANCES : this.#spacing) === 0) {
      this.#recordChecksum(instanceNumber);
    }
  }

  /**
   * Call periodically. Quiet nodes are often at the same instance, so a difference shows without waiting for the next
   * regular checksum.
   */
  timePasses(): void {
    const { instanceNumber } = this.node;
    this.#unitsOverBudget = Math.max(this.#unitsOverBudget - QUIET_UNITS, 0);
    if (this.#isQuiet && this.#unitsOverBudget === 0) this.#unitsOverBudget = this.#recordChecksum(instanceNumber - 1);
    const applied = Math.max(instanceNumber - this.#instanceAtLastInterval, QUIET_INSTANCES);
    const perInterval = this.#lastUnits > QUIET_UNITS ? Infinity : 2 ** Math.ceil(Math.log2(applied));
    this.#spacing = Math.min(perInterval, CHECKSUM_INSTANCES);
    this.#instanceAtLastInterval = instanceNumber;
  }

  get #isQuiet(): boolean {
    return this.node.instanceNumber - this.#instanceAtLastInterval <= QUIET_INSTANCES;
  }

  /**
   * Call it when a snapshot has replaced the state, which may have repaired it. Checksums that a majority shares
   * remain, because a verdict on another node may need them, and a busy node can catch up more often than it sends
   * heartbeats.
   */
  clear(): void {
    const sums = new Map(this.node.peers.map((name) => [name, this.#sumsOf(name)]));
    this.#kept = this.#kept.filter(({ instanceNumber, sum }) =>
      this.node.state.members.hasQuorum((name) =>
        name === this.node.name || sums.get(name)?.get(instanceNumber) === sum
      )
    );
    this.#differences.clear();
  }

  /**
   * Compares the checksums in the peer's latest heartbeat with this node's, and looks for a verdict on all differences.
   */
  compare(name: string): void {
    if (this.outvotedAt !== undefined) return this.#resumeIfNeeded(this.outvotedAt);
    const theirs = this.#sumsOf(name);
    const own = this.#kept.findLast(({ instanceNumber }) => theirs.has(instanceNumber));
    if (own === undefined) return;
    if (own.sum === theirs.get(own.instanceNumber)) this.#differences.delete(name);
    else {
      const memory = this.node.state.members.seatOf(name);
      const known = this.#differenceOf(name) ?? { memory, sinceMs: this.node.env.now(), isOutvoted: false };
      this.#differences.set(name, { ...known, instanceNumber: own.instanceNumber });
    }
    if (this.#differences.size > 0) this.#findOutvoted();
  }

  #differenceOf(name: string): Difference | undefined {
    const difference = this.#differences.get(name);
    return difference?.memory === this.node.state.members.seatOf(name) ? difference : undefined;
  }

  /** Finds the latest instance at which a majority agrees, and marks the nodes that differ from it. */
  #findOutvoted(): void {
    const sums = new Map(this.node.peers.map((name) => [name, this.#sumsOf(name)]));
    for (const { instanceNumber, sum: own } of this.#kept.toReversed()) {
      const sumOf = (name: string) => name === this.node.name ? own : sums.get(name)?.get(instanceNumber);
      const right = this.majoritySum(sumOf);
      if (right === undefined) continue;
      if (right !== own) return this.#withdraw(instanceNumber);
      for (const [name, difference] of this.#differences) {
        if ((sumOf(name) ?? right) !== right) this.#differences.set(name, { ...difference, isOutvoted: true });
      }
      if ([...this.#differences.values()].every(({ isOutvoted }) => isOutvoted)) return;
    }
  }

  /** Returns the checksum that a majority of the members has, if there is one. */
  protected majoritySum(sumOf: (name: string) => number | undefined): number | undefined {
    const { members } = this.node.state;
    return members.names.map(sumOf).find((sum) =>
      sum !== undefined && members.hasQuorum((name) => sumOf(name) === sum)
    );
  }

  #withdraw(instanceNumber: number): void {
    this.outvotedAt = instanceNumber;
    this.#differences.clear();
    this.node.out.put({ kind: "trouble", text: this.verdict! });
    this.node.out.setTimer("outvoted", 0);
    this.heartbeats.renew();
  }

  /**
   * Nodes can be outvoted at different instances before they hear of each other. The later ones return, as far as a
   * quorum needs them.
   */
  #resumeIfNeeded(outvotedAt: number): void {
    const { name: self, state: { members }, out } = this.node;
    const remains = (name: string) => {
      const theirs = name === self ? -Infinity : this.#helloOf(name)?.outvotedAt ?? Infinity;
      return theirs > outvotedAt || (theirs === outvotedAt && name > self);
    };
    if (members.hasQuorum(remains)) return;
    this.outvotedAt = undefined;
    const text = `node ${self} votes and serves again: so many nodes differ that no quorum would be left`;
    out.put({ kind: "trouble", text });
    this.heartbeats.renew();
    this.node.offerSoon();
  }

  /** Returns a member's checksums by instance. Another storage ID under its name may follow another cluster. */
  #sumsOf(name: string, hello: Hello | null = this.#helloOf(name)): ReadonlyMap<number, number> {
    if (hello?.checksum === undefined || hello.outvotedAt !== undefined) return new Map();
    return new Map(hello.earlierChecksums).set(hello.checksum.instanceNumber, hello.checksum.sum);
  }

  #helloOf(name: string, hello: Hello | null = this.heartbeats.of(name)): Hello | null {
    return hello?.memory === this.node.state.members.find(name)?.memory ? hello : null;
  }

  /** Returns the latest instance after which no state can have a majority, unless a later one has a majority. */
  #divergedAt(): number | undefined {
    const { name: self, peers, state: { members } } = this.node;
    if (!peers.some((name) => this.#differences.has(name))) return undefined;
    // Expired heartbeats count, because stopping a node does not repair the others.
    const hellos = new Map(peers.map((name) => [name, this.#helloOf(name, this.heartbeats.last(name))]));
    const sums = new Map(peers.map((name) => [name, this.#sumsOf(name, hellos.get(name))]));
    for (const { instanceNumber, sum: own } of this.#kept.toReversed()) {
      const sumOf = (name: string) => name === self ? own : sums.get(name)?.get(instanceNumber);
      if (this.majoritySum(sumOf) !== undefined) return undefined;
      const mayHave = (name: string, sum: number | undefined) =>
        hellos.get(name)?.outvotedAt === undefined && (sumOf(name) ?? sum) === sum;
      if (!members.names.map(sumOf).some((sum) => members.hasQuorum((name) => mayHave(name, sum)))) {
        return instanceNumber;
      }
    }
    return undefined;
  }

  #awaitsVerdict({ sinceMs, isOutvoted }: Difference): boolean {
    const { env, peers, settings } = this.node;
    return !isOutvoted && peers.length > 1 && env.now() - sinceMs < VERDICT_INTERVALS * settings.syncIntervalMs;
  }

  /** Why this node has withdrawn, and what to do; `null` unless it is outvoted. */
  get verdict(): string | null {
    return this.outvotedAt === undefined ? null : outvoted(this.node.name, this.outvotedAt, true).text;
  }

  /** This node's verdict, the lack of a majority, or one diagnostic for each running peer whose state differs. */
  get troubles(): Diagnostic[] {
    const { name: self, peers } = this.node;
    if (this.outvotedAt !== undefined) return [outvoted(self, this.outvotedAt, true)];
    const divergedAt = this.#divergedAt();
    if (divergedAt !== undefined) {
      const text =
        `the replicas have diverged, and no majority of the members shares a state after instance ${divergedAt}`;
      const next = `${RECOVERY_ADVICE}. ${MACHINE_ADVICE} first, or they may diverge again`;
      return [diagnostic("diverged", null, text, next)];
    }
    return peers.flatMap((name): Diagnostic[] => {
      const hello = this.#helloOf(name);
      const difference = this.#differenceOf(name);
      if (hello?.outvotedAt !== undefined) return [outvoted(name, hello.outvotedAt, true)];
      if (hello === null || difference === undefined || this.#awaitsVerdict(difference)) return [];
      const { instanceNumber, isOutvoted } = difference;
      // The peer may not have heard enough of the others to withdraw by itself.
      if (isOutvoted) return [outvoted(name, instanceNumber, false)];
      const text = `${[self, name].sort().join(" and ")} have different states after instance ${instanceNumber}, ` +
        "and it is not known whether a majority shares either";
      const next = "keep all state files, start or reconnect any missing member, " +
        `make one write, and look again. If a member is lost for good, keep one node's state with \`paxos recover\`. ${MACHINE_ADVICE}`;
      return [diagnostic("majority_unknown", null, text, next)];
    });
  }

  /** Returns the text to hash for the current state. */
  protected stateText(): string {
    return checksumText(this.node.state.summary());
  }

  /** Records the checksum of the current state, which follows this instance. Returns the size that was hashed. */
  #recordChecksum(instanceNumber: number): number {
    const { peers } = this.node;
    if (instanceNumber < 0 || this.newest?.instanceNumber === instanceNumber) return 0;
    const text = this.stateText();
    this.#kept = [...this.#kept, { instanceNumber, sum: fnv1a(text) }].slice(-MAX_KEPT);
    for (const name of peers) this.compare(name);
    return this.#lastUnits = text.length;
  }
}

function outvoted(name: string, instanceNumber: number, hasWithdrawn: boolean): Diagnostic {
  const text = `node ${name} and a majority of the members have different states after instance ${instanceNumber}` +
    (hasWithdrawn ? `, so ${name} no longer votes or serves clients` : "");
  const next = `stop node ${name}, move its state file away, and start it again. ${MACHINE_ADVICE}`;
  return diagnostic("outvoted", name, text, next);
}

/** Returns the text to hash for a summary, whose digest stands for the keys. It is part of the protocol. */
export function checksumText(summary: Snapshot): string {
  // At the same instance, a node that has applied no entry since its upgrade has a lower `version` than its peers.
  const { members, sessions, version: _version, refusalCodes: _codes, refusalData: _data, ...rest } = summary;
  // The address of a member that was never admitted comes from each node's own configuration.
  const seats = [members.members, members.removed]
    .map((list) => list.map((member) => member.memory === null ? { ...member, address: "" } : member));
  // Leave out the text, code and data of results, so that rewording one does not get a node outvoted.
  const outcomes = sessions.map((session) => typeof session[5] === "string" ? session.slice(0, 5) : session);
  // The order of an object's keys depends on whether the node built or received it.
  return JSON.stringify([outcomes, withSortedKeys([seats, rest])]);
}

function withSortedKeys(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(withSortedKeys);
  const fields = Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1);
  return Object.fromEntries(fields.map(([key, field]) => [key, withSortedKeys(field)]));
}
