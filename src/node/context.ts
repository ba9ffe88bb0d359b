import type { MachineRuntime } from "../machine/run/machine_runtime.ts";
import type { PaxosInstance } from "../paxos/instance/instance.ts";
import type { Diagnostic } from "../protocol/diagnostic.ts";
import type { Hello, LeaseView, SnapshotMessage } from "../protocol/messages.ts";
import type { MachineState } from "../machine/run/machine_state.ts";
import type { Entry } from "../store/entry.ts";
import type { LeaseGuard } from "./membership/lease_guard.ts";
import type { Outbox, TimerName } from "./outbox.ts";
import type { Env, NodeOptions, Settings } from "./ports.ts";
import type { Links } from "./replication/links.ts";
import type { PendingUpdates } from "./replication/pending_updates.ts";
import type { Sizes } from "./sizes.ts";

/**
 * What a piece of a part may ask of its node. `ReplicatedValue` implements it and documents the members. It is an
 * interface so that the pieces need not import the class that imports them.
 *
 * @internal
 */
export interface Context {
  readonly name: string;
  readonly options: NodeOptions;
  readonly env: Env;
  readonly settings: Settings;
  readonly sizes: Sizes;
  readonly out: Outbox<TimerName>;
  readonly links: Links | null;
  readonly instanceNumber: number;
  readonly paxos: PaxosInstance<Entry>;
  readonly state: MachineState;
  readonly peers: readonly string[];
  readonly leaseGuard: LeaseGuard;
  readonly resendMs: number;
  readonly promisedEarlier: boolean;
  readonly isDecisionNeeded: boolean;
  readonly hasVote: boolean;
  readonly isOutvoted: boolean;
  readonly delegate: string | null;
  readonly otherMaster: string | null;
  // The parts are built in this order, so a constructor must not use its own part or a later one.
  readonly membership: { renewStorageId(): void; review(): void };
  readonly replication: {
    readonly proposals: PendingUpdates;
    readonly transfer: { readonly stage: object | null; readonly troubles: Diagnostic[] };
  };
  readonly execution: { readonly runtime: MachineRuntime | null };
  createPiece<Args extends unknown[], Piece>(Class: new (...args: Args) => Piece, ...args: Args): Piece;
  heartbeatFields(to: string, known: Hello | null): Partial<Hello>;
  heartbeatReceived(from: string, hello: Hello): void;
  leaseView(): LeaseView;
  leaseStatus(): { readonly mode: string };
  offerSoon(): void;
  learn(entry: Entry): void;
  catchUp(from: string, message: SnapshotMessage): void;
  comparePositions(name: string, instanceNumber: number): void;
  sendSnapshot(to: string, answers: string | null): void;
  peerIsAhead(name: string): void;
  peerIsBehind(name: string): void;
  expectReplies(names: readonly string[]): void;
  quorumAnswers(): void;
  leaveCluster(): void;
}

/**
 * The timers that a part handles, by name.
 *
 * @internal
 */
export type Timers = { readonly [Name in TimerName]?: () => void };
