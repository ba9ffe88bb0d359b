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
 * By default nodes replicate a key-value store. With `createMachine`, they also run a state machine. Here node A may
 * become master, and node B only follows:
 *
 * ```ts
 * import { DEFAULT_SETTINGS, FollowingNode, MasterNode } from "@paxos/paxos";
 * import { collection, machine } from "@paxos/paxos/machine";
 *
 * const Notes = machine({
 *   name: "notes",
 *   collections: { notes: collection<string, string>() },
 *   commands: { add: ({ notes }, text: string, { id }) => notes.set(id, text) },
 * });
 * const founders = new Map([["A", "here"], ["B", "there"]]);
 * const env = { now: () => performance.now(), wallNow: Date.now, random: Math.random };
 * const options = { founders, env, settings: DEFAULT_SETTINGS, createMachine: () => new Notes() };
 * const nodes = [new MasterNode({ ...options, name: "A" }), new FollowingNode({ ...options, name: "B" })];
 * console.log(nodes.map(({ name }) => name)); // [ "A", "B" ]
 * ```
 *
 * @module
 */
import { ReplicatedValue } from "./node/replicated_value.ts";
import type { Constructor } from "./paxos/strategies/constructor.ts";
import { type Followed, Following } from "./node/strategies/lease/following.ts";
import { type Leasing, MasterLease } from "./node/strategies/lease/master_lease.ts";
import { Resolution as resolution, type Resolving } from "./paxos/strategies/resolution.ts";
import { Thrifty } from "./node/strategies/thrifty/thrifty.ts";
import { LeadershipTransfer } from "./node/strategies/lease/leadership_transfer.ts";
import { type Leading, StableLeader } from "./node/strategies/stable_leader.ts";
import { Synchronization as synchronization } from "./paxos/strategies/synchronization.ts";
import { SingleRoundTrip as singleRoundTrip } from "./paxos/strategies/single_round_trip.ts";

// These three strategies work on any `BaseChain`. Their public types name `ReplicatedValue`, which programs derive
// their own types from.

/** Drives instances to a decision: it retransmits, backs off after a nack, and takes over from a silent proposer. */
export const Resolution: <B extends Constructor<ReplicatedValue>>(Base: B) => B & Constructor<Resolving> = resolution;

/** Catches up on missed instances, from the snapshot of a peer that is ahead. */
export const Synchronization: <B extends Constructor<ReplicatedValue>>(Base: B) => B = synchronization;

/** Lets a proposer skip the prepare in later instances, so that a decision takes one round trip. */
export const SingleRoundTrip: <B extends Constructor<ReplicatedValue>>(Base: B) => B = singleRoundTrip;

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
export { EffectLoop } from "./node/effect_loop.ts";
export { describeEntry } from "./store/entry_text.ts";
export { DEFAULT_SETTINGS } from "./node/ports.ts";

// The types that a strategy or a host needs.
export type * from "./paxos/core.ts";
export type { BaseChain } from "./paxos/chain/chain.ts";
export type { BaseSnapshotMessage } from "./paxos/chain/messages.ts";
/** Another name for the type of `ReplicatedValue`. */
export type Chain = ReplicatedValue;
export type { ChainState, Snapshot } from "./store/chain_state.ts";
export type { Replicable } from "./machine/program.ts";
export type { PeerMessage } from "./protocol/messages.ts";
export type { ClientRequest, ClientResponse } from "./protocol/requests.ts";
export type { NodeState } from "./node/node_state.ts";
export type { Announcement, Effect, Env, Input, NodeOptions, Outside, Settings, Store } from "./node/ports.ts";
export type { Entry, EntryDraft } from "./store/entry.ts";
export type { Operation, OperationResult, Update } from "./store/operations.ts";
export type { Followed } from "./node/strategies/lease/following.ts";
export type { Leasing } from "./node/strategies/lease/master_lease.ts";
export type { Constructor } from "./paxos/strategies/constructor.ts";
export type { Resolving } from "./paxos/strategies/resolution.ts";

// The types that the ones above mention.
export type { Hello, PeerProgress, Progress, StateChecksum } from "./protocol/heartbeat.ts";
export type {
  Applicant,
  ChainMessage,
  ConflictMessage,
  FetchMessage,
  ForwardMessage,
  HelloMessage,
  JoinMessage,
  LeaseView,
  OverlongMessage,
  Place,
  SliceMessage,
  SlowRunMessage,
  SnapshotMessage,
  SyncMessage,
} from "./protocol/messages.ts";
export type { FlowMessage } from "./protocol/chunks.ts";
export type { PollMessage, Position, PositionMessage, PositionRequestMessage } from "./protocol/positions.ts";
export type {
  AdvanceRequest,
  ChangesRequest,
  ClientUpdate,
  CreateRequest,
  ExplainRequest,
  GetRequest,
  LeasesRequest,
  ListRequest,
  OpenRequest,
  ProposeRequest,
  RemoveRequest,
  Request,
  StatusRequest,
  WatchRequest,
} from "./protocol/requests.ts";
export type {
  ChangesResult,
  ClientResult,
  ExplainedResult,
  GapResult,
  LeasesResult,
  ListedResult,
  OpenedResult,
  ProposedResult,
  RedirectedResult,
  RefusedResult,
  Result,
  StatusResult,
  UpdatesResult,
  ValueResult,
} from "./protocol/responses.ts";
export type { MachineState } from "./machine/run/machine_state.ts";
export type { RuntimeOptions } from "./machine/run/runtime_node.ts";
export type { Steppable } from "./node/effect_loop.ts";
export type { LeaseGuard } from "./node/membership/lease_guard.ts";
export type { Outbox } from "./node/outbox.ts";
export type { ClientAddress, LeaseEvent } from "./node/ports.ts";
export type { Holder } from "./store/entry.ts";
export type {
  BatchCall,
  BatchCommand,
  CommandCall,
  Commit,
  DueTimer,
  EarlierUpdate,
  Invocation,
  MaintenanceCall,
  Outcome,
  Output,
  Policy,
  Put,
  QuotaChange,
  Rejection,
  SessionResult,
  SessionTag,
  SingleCall,
  Transaction,
  Write,
} from "./store/operations.ts";
export type { Refusal, RefusalCode } from "./store/refusals.ts";
export type { Member, MemberChange, MemberList, Members } from "./store/members.ts";
export type { SessionsState, SessionState } from "./store/session_records.ts";
export type { Applied, Command } from "./store/state_machine.ts";
export type { RunningMachine } from "./store/snapshot.ts";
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
} from "./store/steps.ts";
export type { Lease, LeaseState } from "./node/strategies/lease/lease.ts";
export type { ReplicatedState } from "./paxos/chain/chain.ts";
export type { BaseEffectLoop } from "./paxos/chain/effect_loop.ts";
export type { BaseHooks } from "./paxos/chain/hooks.ts";
export type { BasePosition, InstanceMessage, Typed } from "./paxos/chain/messages.ts";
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
  CapacityReport,
  PeerReport,
  SecretsReport,
  StaleKeyClient,
  StoreUsage,
  TransferReport,
  VersionReport,
} from "./protocol/status_reports.ts";
export type { Decision, PromiseRecord } from "./protocol/status_reports.ts";
export type { Diagnostic, DiagnosticKind } from "./protocol/diagnostic.ts";
