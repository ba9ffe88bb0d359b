/**
 * The nodes of `paxos serve` and the simulator, and their parts.
 *
 * A node is a synchronous state machine. An `EffectLoop` runs it: it processes the inputs, saves the state, and only
 * then sends messages. You provide the network, the storage and the clock. This example runs three nodes in one
 * process, without a disk:
 *
 * ```ts
 * import { DEFAULT_SETTINGS, describeEntry, EffectLoop, PlainNode } from "@paxos/paxos";
 *
 * const founders = new Map([["A", "here"], ["B", "here"], ["C", "here"]]);
 * const loops = new Map<string, EffectLoop>();
 * const chosen = Promise.withResolvers<string>();
 * for (const name of founders.keys()) {
 *   const env = { now: () => performance.now(), random: Math.random };
 *   const timers = new Map<string, ReturnType<typeof setTimeout>>();
 *   const node = new PlainNode({ name, founders, env, settings: DEFAULT_SETTINGS });
 *   const store = { save: (_state: unknown, done: (error: Error | null) => void) => done(null) };
 *   const loop = new EffectLoop(node, store, {
 *     send: (to, message) => queueMicrotask(() => loops.get(to)?.push({ kind: "message", from: name, message })),
 *     respond: (_to, response) =>
 *       response.result === "proposed" && chosen.resolve(`instance ${response.instanceNumber}`),
 *     setTimer(name, delayMs, fire) {
 *       clearTimeout(timers.get(name));
 *       timers.set(name, setTimeout(fire, delayMs));
 *     },
 *     cancelTimer: (name) => clearTimeout(timers.get(name)),
 *     announce: (event) => event.kind === "chosen" && console.log(name, "learns", describeEntry(event.entry)),
 *     stopped: (error) => chosen.reject(error),
 *   });
 *   loops.set(name, loop);
 * }
 * for (const loop of loops.values()) loop.push({ kind: "start" });
 *
 * // The session ID makes the request safe to retry at any node. `PaxosClient` manages sessions for you.
 * const update = { value: "hello", session: [0, "example", 1] } as const;
 * const request = { operation: "propose", requestId: "1", update, timeoutMs: 5000 } as const;
 * loops.get("A")?.push({ kind: "request", from: "client", request });
 * console.log("hello was chosen by", await chosen.promise);
 * for (const loop of loops.values()) loop.stop();
 * ```
 *
 * Your own strategy overrides a hook of the node. `paxos serve A --node FILE.ts` runs such a class, and
 * `paxos sim --node FILE.ts` tests it in storms:
 *
 * ```ts
 * import { type Constructor, MasterLease, ReplicatedValue, Resolution, Synchronization } from "@paxos/paxos";
 *
 * function Announcing<B extends Constructor<ReplicatedValue>>(Base: B): B {
 *   return class Announcing extends Base {
 *     override peerIsAhead(name: string): void {
 *       console.log(`${name} is ahead of ${this.name}`);
 *       super.peerIsAhead(name);
 *     }
 *   };
 * }
 *
 * export default class MyNode extends MasterLease(Resolution(Announcing(Synchronization(ReplicatedValue)))) {}
 * ```
 *
 * Every shipped strategy is exported, so you can choose your own combination:
 *
 * ```ts
 * import {
 *   DistinguishedLearner,
 *   Following,
 *   LeadershipTransfer,
 *   MasterLease,
 *   PlainNode,
 *   SingleRoundTrip,
 *   StableLeader,
 *   Thrifty,
 * } from "@paxos/paxos";
 *
 * export class WithoutPhase1 extends Following(DistinguishedLearner(SingleRoundTrip(PlainNode))) {}
 * export class WithoutLeases extends Thrifty(StableLeader(PlainNode)) {}
 * export class WithMaster extends LeadershipTransfer(MasterLease(PlainNode)) {}
 * ```
 *
 * By default nodes replicate a small key-value store. You can use another state machine, such as this extension. Here
 * node A may become master, and node B only follows:
 *
 * ```ts
 * import { type Command, DEFAULT_SETTINGS, FollowingNode, MasterNode, Values } from "@paxos/paxos";
 *
 * class Filled extends Values {
 *   protected override refusal(command: Command): string | null {
 *     return command.value === "" ? "the value is empty" : super.refusal(command);
 *   }
 * }
 *
 * const founders = new Map([["A", "here"], ["B", "there"]]);
 * const env = { now: () => performance.now(), random: Math.random };
 * const createMachine = () => new Filled();
 * const options = { founders, env, settings: DEFAULT_SETTINGS, createMachine };
 * const nodes = [new MasterNode({ ...options, name: "A" }), new FollowingNode({ ...options, name: "B" })];
 * for (const { state } of nodes) {
 *   console.log(state.machine.apply({ value: "" }, 0)); // { applied: false, result: "the value is empty" }
 * }
 * ```
 *
 * @module
 */
import { ReplicatedValue } from "./node/service/replicated_value.ts";
import type { Constructor } from "./paxos/strategies/constructor.ts";
import { type Followed, Following } from "./node/strategies/lease/following.ts";
import { type Leasing, MasterLease } from "./node/strategies/lease/master_lease.ts";
import { Resolution as resolution, type Resolving } from "./paxos/strategies/resolution.ts";
import { Thrifty } from "./node/strategies/thrifty/thrifty.ts";
import { LeadershipTransfer } from "./node/strategies/lease/leadership_transfer.ts";
import { type Leading, StableLeader } from "./node/strategies/stable_leader.ts";
import { Synchronization as synchronization } from "./paxos/strategies/synchronization.ts";
import { SingleRoundTrip as singleRoundTrip } from "./paxos/strategies/single_round_trip.ts";
import type { Chain } from "./node/replica/chain.ts";

// These three strategies work on any `BaseChain`. Their public types name `Chain`, which programs derive their own
// types from.

/** Drives instances to a decision: it retransmits, backs off after a nack, and takes over from a silent proposer. */
export const Resolution: <B extends Constructor<Chain>>(Base: B) => B & Constructor<Resolving> = resolution;

/** Catches up on missed instances, from the snapshot of a peer that is ahead. */
export const Synchronization: <B extends Constructor<Chain>>(Base: B) => B = synchronization;

/** Lets a proposer skip the prepare in later instances, so that a decision takes one round trip. */
export const SingleRoundTrip: <B extends Constructor<Chain>>(Base: B) => B = singleRoundTrip;

/** The base class of `PlainNode`. It is exported so that the type has a name. */
export const PlainNodeBase: typeof ReplicatedValue & Constructor<Resolving> = Resolution(
  Synchronization(ReplicatedValue),
);

/** Textbook Paxos: any node can propose, always in two phases, and a read asks a majority. */
export class PlainNode extends PlainNodeBase {}

/** The base class of `FollowingNode`. It is exported so that the type has a name. */
export const FollowingNodeBase: typeof PlainNode & Constructor<Followed> & Constructor<Leading> = Following(
  Thrifty(StableLeader(PlainNode)),
);

/** The default node: Multi-Paxos without a lease. It never becomes master, and works beside nodes that do. */
export class FollowingNode extends FollowingNodeBase {}

/** The base class of `MasterNode`. It is exported so that the type has a name. */
export const MasterNodeBase: typeof PlainNode & Constructor<Leasing> = LeadershipTransfer(MasterLease(PlainNode));

/** A node with leases. Only the master proposes updates, in one round trip. It also answers reads alone. */
export class MasterNode extends MasterNodeBase {}

export { Following, LeadershipTransfer, MasterLease, ReplicatedValue, StableLeader, Thrifty };
export type { Leading };
export { DistinguishedLearner } from "./node/strategies/distinguished_learner.ts";
export { EffectLoop } from "./node/replica/effect_loop.ts";
export { describeEntry } from "./node/state/entry.ts";
export { DEFAULT_SETTINGS } from "./node/replica/ports.ts";
export { Values } from "./node/state/values.ts";

// The types that the classes above use. Every name here is permanent: see tests/promises/public_api.json.
// The deprecated names are internal functions and constants, of which releases exported only the type.
export type * from "./paxos/core.ts";
export type { BaseChain, ReplicatedState } from "./paxos/chain/chain.ts";
export type { BaseEffectLoop } from "./paxos/chain/effect_loop.ts";
export type { BaseHooks } from "./paxos/chain/hooks.ts";
export type { BaseMessage, BasePosition, BaseSnapshotMessage, InstanceMessage, Typed } from "./paxos/chain/messages.ts";
export type { BaseOutbox } from "./paxos/chain/outbox.ts";
export type {
  BaseEffect,
  BaseEnv,
  BaseInput,
  BaseOptions,
  BaseOutside,
  BaseSettings,
  BaseStore,
  DurableState,
} from "./paxos/chain/ports.ts";
export type { Questions } from "./paxos/chain/questions.ts";
export type {
  Bootstrap,
  ClusterTime,
  Components,
  Heartbeats,
  MachineVersions,
  Polls,
  QuorumCheck,
  RollbackDetector,
  StateChecksums,
  Upgrade,
  Voter,
} from "./node/replica/compat/released_types.ts";
export type { Chain };
export type { ChainState, Snapshot } from "./node/apply/chain_state.ts";
export type { IdleSessions } from "./node/replica/idle_sessions.ts";
export type { DecidingNode, Decisions, /** @deprecated */ MAX_DECISIONS } from "./node/replica/decisions.ts";
export type { Decision, PromiseRecord } from "./node/protocol/decision.ts";
export type { Steppable } from "./node/replica/effect_loop.ts";
export type { Entry, Holder, SessionTag, Update } from "./node/state/entry.ts";
export type { LeaseGuard } from "./node/replica/lease_guard.ts";
export type {
  Member,
  MemberChange,
  MemberList,
  Members,
  /** @deprecated */ NO_SEAT,
  /** @deprecated */ OPEN_SEAT,
} from "./node/state/members.ts";
export type {
  Applicant,
  ChainMessage,
  Hello,
  JoinMessage,
  LeaseView,
  PeerMessage,
  PeerProgress,
  Place,
  Position,
  PositionMessage,
  PositionRequestMessage,
  Progress,
  SnapshotMessage,
  StateChecksum,
  SyncMessage,
} from "./node/protocol/messages.ts";
export type {
  /** @deprecated */ decodeState,
  /** @deprecated */ encodeState,
  NodeState,
  Owner,
  /** @deprecated */ sameState,
  /** @deprecated */ STATE_FORMAT,
  StateDamage,
} from "./node/replica/node_state.ts";
export type { NodeView } from "./node/replica/node_view.ts";
export type { Parts } from "./node/replica/parts.ts";
export type { Outbox } from "./node/replica/outbox.ts";
export type { Poll } from "./node/replica/peers/polls.ts";
export type {
  Announcement,
  ClientAddress,
  Effect,
  Env,
  Input,
  LeaseEvent,
  NodeOptions,
  Outside,
  Settings,
  Store,
} from "./node/replica/ports.ts";
export type {
  Asker,
  /** @deprecated */ MAX_PROPOSALS,
  /** @deprecated */ MAX_WAITING_BYTES,
  PendingUpdates,
  Proposal,
  /** @deprecated */ SHORT_QUEUE,
} from "./node/replica/pending_updates.ts";
export type { RoundTrips } from "./node/replica/peers/round_trips.ts";

export type { /** @deprecated */ isBehind } from "./node/replica/membership/rollback_detector.ts";
export type {
  AdvanceRequest,
  CapacityReport,
  ChangesRequest,
  ChangesResult,
  ClientRequest,
  ClientResponse,
  ClientResult,
  ExplainedResult,
  ExplainRequest,
  GapResult,
  GetRequest,
  LeasesRequest,
  LeasesResult,
  ListedResult,
  ListRequest,
  /** @deprecated */ OPEN_ID,
  OpenedResult,
  OpenRequest,
  PeerReport,
  ProposedResult,
  ProposeRequest,
  RedirectedResult,
  RefusedResult,
  RemoveRequest,
  Request,
  Result,
  SecretsReport,
  StaleKeyClient,
  StatusRequest,
  StatusResult,
  StoreUsage,
  TransferReport,
  UpdatesResult,
  ValueResult,
  VersionReport,
  WatchRequest,
} from "./node/protocol/requests.ts";
export type {
  CheckStep,
  DeleteStep,
  GrantStep,
  KeyAttributes,
  KeyConditions,
  KeyLease,
  KeyLeaseDetails,
  KeyLeaseOptions,
  RenewStep,
  RevokeStep,
  Row,
  SetStep,
  Step,
  StepFailure,
  Tombstone,
} from "./node/state/store/steps.ts";
export type { /** @deprecated */ NEWEST_VERSION, Rules, /** @deprecated */ rulesOf } from "./node/state/rules.ts";
export type { VoterStatus } from "./node/replica/membership/voter.ts";
export type { /** @deprecated */ NO_SERVICE, Service } from "./node/replica/service.ts";
export type {
  /** @deprecated */ MAX_SESSIONS,
  /** @deprecated */ NO_ROOM,
  Sessions,
  SessionsState,
  SessionState,
  UpdateResult,
} from "./node/state/sessions.ts";
export type {
  Applied,
  Command,
  CommandPlace,
  /** @deprecated */ isOther,
  MachineIdentity,
  /** @deprecated */ NAMELESS_MACHINE,
  PLACE,
  PlacedMachine,
  RunningMachine,
  StateMachine,
  /** @deprecated */ USUAL_MACHINE,
  VersionedMachine,
  VERSIONS,
} from "./node/state/state_machine.ts";
export type { Diagnostic, DiagnosticKind } from "./node/protocol/diagnostic.ts";
export type { /** @deprecated */ CHECKSUM_INSTANCES } from "./node/replica/peers/state_checksums.ts";
export type { /** @deprecated */ ALL_VALUES } from "./node/state/limits.ts";
export type { NamedValue } from "./node/state/values.ts";
export type { ChainView } from "./node/service/chain_view.ts";
export type { Clients, ServingNode } from "./node/service/clients.ts";
export type { Health, /** @deprecated */ REACH_MS } from "./node/service/health.ts";
export type { /** @deprecated */ MAX_POLLS, /** @deprecated */ MAX_READS, Reads } from "./node/service/reads.ts";
export type {
  /** @deprecated */ MAX_RECENT,
  /** @deprecated */ MAX_RECENT_UNITS,
  /** @deprecated */ MAX_WATCHERS,
  Watchers,
} from "./node/service/watchers.ts";
export type { Writes } from "./node/service/writes.ts";
export type { Constructor } from "./paxos/strategies/constructor.ts";
export type { Followed } from "./node/strategies/lease/following.ts";
export type { Lease, /** @deprecated */ LEASE_MARGIN, LeaseState } from "./node/strategies/lease/lease.ts";
export type { Leasing } from "./node/strategies/lease/master_lease.ts";
export type { Resolving } from "./paxos/strategies/resolution.ts";
export type * from "./deprecated.ts";

// Internal types that the ones above mention. Only their names are public, for programs that emit declarations.
export type { QueryPosition, SeenAnswer } from "./node/protocol/requests.ts";
export type { FormerName } from "./node/replica/compat/released_types.ts";
export type { Context } from "./node/replica/context.ts";
export type { WithNode } from "./node/replica/parts.ts";
export type { SessionOwner } from "./node/state/deprecated.ts";
export type { ReadSet } from "./node/machine/replicated/read_set.ts";
