// During a deploy, members have different builds. Their heartbeats say what each can run, so that calls, the leadership
// and the lease can move to a node that can run them. Heartbeats are only hints: a proposer checks its own build, and
// if it cannot run a command, puts the refusal in its entry.
import type { Hello } from "../../protocol/messages.ts";
import { type Invocation, isInvocation, type Update } from "../../store/operations.ts";
import { fnv1a } from "../../common/hash.ts";
import { isMigration } from "../run/maintenance_updates.ts";
import { unavailable } from "./data_version.ts";
import { Call, callOf } from "../run/call.ts";
import type { Blocker } from "./layout.ts";
import { markOf, type Refusal, REFUSALS } from "../../store/refusals.ts";
import { isRecorded } from "./build_record.ts";
import { refusalOf } from "../run/machine_errors.ts";
import { indexRank } from "../indexes/index_health.ts";
import type { Rollout } from "./rollout.ts";
import { unusableBuildFindings } from "./rollout_report.ts";
import type { BackgroundWork } from "../run/background_work.ts";
import type { CallType } from "../../protocol/activity.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import { shortName } from "../run/call_names.ts";
import { UnboundCalls } from "./unbound_calls.ts";
import { builtInOf } from "../run/built_ins.ts";

/** A heartbeat stays valid for seconds after its sender dies, so a redirecting node asks for new ones this often. */
const PROBE_INTERVAL_MS = 250;
/** A peer gets no calls once it has left this many of those requests unanswered. */
const MAX_UNANSWERED = 4;

type Calls = Hello["calls"];

/** @internal */
export class CallRouting {
  /** Whether `differsFrom` holds for any peer, as of the last heartbeat or review. */
  isMixed = false;
  readonly unbound: UnboundCalls;
  readonly #calls: NonNullable<Calls>;
  readonly #unanswered = new Map<string, number>();
  #probedAtMs = -Infinity;

  constructor(
    private readonly node: MachineNode,
    private readonly rollout: Rollout,
    private readonly background: BackgroundWork,
  ) {
    this.unbound = new UnboundCalls(node);
    const { commands, queries } = node.state.program.code;
    this.#calls = { commands: commands.map(fnv1a), queries: queries.map(fnv1a) };
  }

  heartbeatFields(known: Hello | null): Pick<Hello, "calls"> {
    return known?.build?.outline === this.node.state.build.outline ? {} : { calls: this.#calls };
  }

  heartbeatReceived(peer: string): void {
    this.#unanswered.delete(peer);
    this.review();
  }

  /** Call this after each review of the rollout. */
  review(): void {
    this.isMixed = this.node.peers.some((peer) => this.#differsFrom(peer));
  }

  /** Call this periodically. Heartbeats to a silent peer back off, but a node that cannot run calls needs one soon. */
  askSilentPeers(): void {
    const { peers, membership: { heartbeats } } = this.node;
    if (this.rollout.blocker === null) return;
    for (const peer of peers) if (heartbeats.of(peer) === null) heartbeats.ask(peer);
  }

  /** Returns whether the peer may be able to run other calls than this node. */
  differsFrom(peer: string): boolean {
    return this.isMixed && this.#differsFrom(peer);
  }

  #differsFrom(peer: string): boolean {
    const hello = this.node.membership.heartbeats.of(peer);
    if (hello === null) return false;
    const { build: own, dataVersion } = this.node.state;
    const { id, hasMistake, wantsLease } = hello.build ?? {};
    const sharesRecord = !dataVersion.isUnrecorded && isRecorded(dataVersion.layout.deploy?.build, id);
    return (id !== own.id && !sharesRecord) || hasMistake || this.rollout.blocker?.kind === "mistake" || wantsLease ||
      this.#compareIndexes(peer) !== 0;
  }

  /** Returns a positive number if the peer can read more of its indexes than this node, and a negative one if fewer. */
  #compareIndexes(peer: string): number {
    return indexRank(this.node.membership.heartbeats.of(peer)?.build) - indexRank(this.rollout.indexes);
  }

  /** Returns `undefined` if the names are unknown. */
  #callsOf({ build, calls }: Hello): Calls {
    return build?.outline === this.node.state.build.outline ? this.#calls : calls;
  }

  /** Returns the commands or queries in a call that are not among `calls`; none if `calls` is unknown. */
  #missing(calls: Calls, call: Call): string[] {
    const known = calls?.[call.kind === "query" ? "queries" : "commands"];
    return known === undefined
      ? []
      : call.names.filter((name) => !name.startsWith(".") && !known.includes(fnv1a(name)));
  }

  #has(calls: Calls, call: Call): boolean {
    return this.#missing(calls, call).length === 0;
  }

  #canRun(peer: string, call: Call): boolean {
    const hello = this.node.membership.heartbeats.of(peer)!;
    return this.rollout.builds.fitsData(hello) && this.#has(this.#callsOf(hello), call);
  }

  #runsHere(update: Invocation): boolean {
    // A migration that closes the machine does so on every node, so a peer could not run the call either.
    return (this.rollout.blockerFor(update)?.kind ?? "closed") === "closed" &&
      this.#has(this.#calls, callOf(update));
  }

  /** Returns whether work is waiting that this node can do, and the peer cannot. */
  hasWorkBeyond(peer: string): boolean {
    if (!this.differsFrom(peer)) return false;
    const waiting = [this.background.first, ...this.node.replication.proposals.all.map(({ update }) => update)];
    return waiting.some((update) => update !== undefined && this.#mustKeepFrom(peer, update));
  }

  #mustKeepFrom(peer: string, update: Update | Invocation): boolean {
    if (!isInvocation(update)) return false;
    if (isMigration(update)) {
      // A peer whose bundle is already in the record has no reason to propose that this one joins it.
      const record = this.node.state.dataVersion.layout.deploy?.build;
      const hasTakenOver = isRecorded(record, this.node.membership.heartbeats.of(peer)?.build?.id);
      return (hasTakenOver && this.rollout.work === "switch") || this.rollout.unreadyPeers.includes(peer);
    }
    if (!this.#runsHere(update)) return false;
    return this.#compareIndexes(peer) < 0 || !this.#canRun(peer, callOf(update));
  }

  /** A master redirects a command only to a peer to which it will hand over its lease. */
  peerForCommand(update: Update, self: { readonly isMaster: boolean }): string | null {
    if (!this.isMixed || !isInvocation(update)) return null;
    const isEligible = (peer: string): boolean => !self.isMaster || this.compareAsMaster(peer) > 0;
    return this.#pick(callOf(update), this.#runsHere(update), isEligible);
  }

  peerForQuery(text: string): string | null {
    if (!this.isMixed) return null;
    const call = new Call("query", text);
    const runsHere = (this.rollout.blocker?.kind ?? "closed") === "closed" && this.#has(this.#calls, call);
    return this.#pick(call, runsHere, () => true);
  }

  /**
   * Picks the peer to which to redirect a call. Even a call that `runsHere` goes to a peer that can read more of its
   * indexes, because only running the call shows which indexes it needs.
   */
  #pick(call: Call, runsHere: boolean, isEligible: (peer: string) => boolean): string | null {
    const { env, peers, resendMs } = this.node;
    const silenceOf = (peer: string): number => this.#unanswered.get(peer) ?? 0;
    const able = peers.filter((peer) => !runsHere || this.#compareIndexes(peer) > 0)
      .filter((peer) => this.#isOtherVoter(peer) && isEligible(peer) && this.#canRun(peer, call));
    if (able.length === 0) return null;
    if (env.now() - this.#probedAtMs >= Math.max(PROBE_INTERVAL_MS, resendMs)) {
      this.#probedAtMs = env.now();
      for (const peer of able) {
        this.#unanswered.set(peer, silenceOf(peer) + 1);
        this.node.membership.heartbeats.ask(peer);
      }
    }
    able.sort((a, b) => this.#compareIndexes(b) - this.#compareIndexes(a) || silenceOf(a) - silenceOf(b));
    return able.find((peer) => silenceOf(peer) < MAX_UNANSWERED) ?? null;
  }

  #isOtherVoter(peer: string): boolean {
    const hello = this.differsFrom(peer) ? this.node.membership.heartbeats.of(peer) : null;
    return hello !== null && hello.outvotedAt === undefined && this.node.state.members.isVoter(peer, hello.memory);
  }

  /**
   * The better master is a node whose build is about to take over, then one whose build fits the data, and then one
   * that can read more of its indexes. This order does not depend on the load, so the lease does not move back and
   * forth.
   */
  compareAsMaster(peer: string): number {
    const hello = this.node.membership.heartbeats.of(peer);
    if (hello?.mode !== "master" || !this.#isOtherVoter(peer)) return 0;
    const { layout, isEmpty } = this.node.state.dataVersion;
    const switches = ({ build }: Pick<Hello, "build">): boolean =>
      build?.wantsLease === true && (isEmpty || !isRecorded(layout.deploy?.build, build.id));
    const own = this.rollout.heartbeatFields();
    if (switches(hello) || switches(own)) return Number(switches(hello)) - Number(switches(own));
    const fits = this.rollout.builds.fitsData(own);
    if (!fits || !this.rollout.builds.fitsData(hello)) {
      return Number(this.rollout.builds.fitsData(hello)) - Number(fits);
    }
    return this.#compareIndexes(peer);
  }

  /**
   * This node's blocker if no member can run calls; otherwise `null`. Waiting does not help then, so the blocker gets
   * the advice of the finding `no_usable_file`.
   */
  get #blockerOfAll(): Blocker | null {
    const { blocker } = this.rollout;
    if (blocker === null || this.rollout.builds.isUninformed) return null;
    const [finding] = unusableBuildFindings(this.node, this.rollout, []);
    return finding?.code === "no_usable_file" ? { ...blocker, next: finding.next } : null;
  }

  /** Returns the refusal of a query that has failed here, if the members' builds explain that better than its error. */
  refusalOfQuery(text: string): Refusal | null {
    const blocker = this.#blockerOfAll;
    return blocker === null ? this.#refusalOfName(new Call("query", text)) : unavailable(blocker);
  }

  /** Returns the refusal of a call that has failed on an unknown field, if another member's build may know that. */
  refusalOfField(error: unknown): Refusal | null {
    const { isUnknownField, redactedText = refusalOf(error).text } = markOf(error);
    if (!isUnknownField || !(this.isMixed || this.rollout.builds.isUninformed)) return null;
    return REFUSALS.unavailable(
      `finish the deploy, because the build of node ${this.node.name} refuses the call: ${redactedText}`,
    );
  }

  /** Returns the refusal of a call whose name this node lacks, unless all members are known to lack it. */
  #refusalOfName(call: Call): Refusal | null {
    const { name: self, peers } = this.node;
    const { isUninformed } = this.rollout.builds;
    if (!isUninformed && !this.isMixed) return null;
    const missing = this.#missing(this.#calls, call);
    const isDeployed = (name: string): boolean =>
      peers.some((peer) =>
        this.differsFrom(peer) &&
        !this.#missing(this.#callsOf(this.node.membership.heartbeats.of(peer)!), call).includes(name)
      );
    if (missing.length === 0 || !(isUninformed || missing.every(isDeployed))) return null;
    const text = `the build of node ${self} lacks ${shortName(missing[0]!)}, which another member may have`;
    return REFUSALS.unavailable(`${text}: try again once all have the same build`);
  }

  /**
   * A name that a peer has refused as unknown is part of a deploy if this node's build has it. Only the response says
   * so, because the replicated result must not depend on this node's build.
   */
  codeForClient(code: string, kind: CallType, call: string): string {
    if (code !== "unknown_name") return code;
    const known = this.node.state.program.names[kind];
    const { names } = new Call(kind === "queries" ? "query" : "command", call);
    return names.every((name) => known.includes(name)) ? "awaits_upgrade" : code;
  }

  /** Returns why this node must not run a query, apart from the reasons that the replica itself knows. */
  screenQuery(call: Call): Refusal | null {
    if (call.form === "reserved") return null;
    const { safeguard } = this.rollout;
    if (safeguard !== null) return unavailable(safeguard);
    return this.node.state.dataVersion.blocker === null ? this.unbound.screen(call) : null;
  }

  /** Returns why this node must not run a command or timer now. */
  refusalOf(update: Invocation): Refusal | null {
    const blocker = this.rollout.blockerFor(update);
    if (blocker === null) return this.unbound.screen(callOf(update)) ?? this.#refusalOfName(callOf(update));
    // A repair must not be refused as `unavailable`. Its client would repeat it, and after the migration it would store
    // the item's old shape in the new version.
    if (builtInOf(callOf(update))?.inMigration === "if halted") return REFUSALS.untimelyRepair(blocker);
    return unavailable(this.#blockerOfAll ?? blocker);
  }
}
