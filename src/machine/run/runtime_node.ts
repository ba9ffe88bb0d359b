// What the runtime needs of the node that it runs in. The node implements these interfaces, and documents the members.
import type { OwnBuild } from "../deploys/build_id.ts";
import type { BaseOutbox } from "../../paxos/chain/outbox.ts";
import type { BaseEnv, BaseSettings } from "../../paxos/chain/ports.ts";
import type { PaxosInstance } from "../../paxos/instance/instance.ts";
import type { Hello, PeerMessage } from "../../protocol/messages.ts";
import type { Entry } from "../../store/entry.ts";
import type { Update } from "../../store/operations.ts";
import type { DataVersion } from "../deploys/data_version.ts";
import type { DerivedIndexes } from "../indexes/derived_indexes.ts";
import type { Program } from "../program.ts";
import type { CallGuard } from "./call_guard.ts";
import type { MachineData } from "./machine_data.ts";
import type { MachineState } from "./machine_state.ts";

/** The timers that a runtime sets. Its node passes them back to it, and also the periodic `sync`. */
export const MACHINE_TIMERS = [
  "machine timer",
  "reservation",
  "reservation check",
  "next slice",
  "index slice",
  "live queries",
] as const;

/** @internal */
export type MachineTimer = typeof MACHINE_TIMERS[number];

/** The options of a node that its runtime uses. */
export interface RuntimeOptions {
  /**
   * A hash of the files from which the host has loaded the state machine.
   *
   * @internal
   */
  readonly sourceHash?: number;
  /**
   * Whether callers get the message of a bug in the state machine, which may quote other users' data. For development.
   *
   * @internal
   */
  readonly showsErrors?: boolean;
  /**
   * Whether the cluster has a secret, so that a caller may lack the right to read what its command has touched.
   *
   * @internal
   */
  readonly hasSecret?: boolean;
  /**
   * Returns whether the host has the memory to go on building indexes.
   *
   * @internal
   */
  readonly hasMemoryForIndexes?: () => boolean;
  /**
   * Returns whether a member was last heard with another protocol. The host drops its messages.
   *
   * @internal
   */
  readonly hasHeardOtherProtocol?: () => boolean;
  /**
   * Calls `run`, and returns how long it took, in milliseconds. At the limit it interrupts it, and returns `Infinity`,
   * or `null` if the process was paused for most of that time. Without it, a state machine's calls have no time limit.
   *
   * @internal
   */
  readonly runWithin?: (limitMs: number, run: (elapsedMs: () => number) => void) => number | null;
  /**
   * Refuses the calls of a state machine that keep ending the process.
   *
   * @internal
   */
  readonly callGuard?: CallGuard;
}

/** @internal */
export interface PeerHeartbeats {
  readonly roundTrips: { readonly quorumMs: number };
  of(name: string, storageId?: string): Hello | null;
  last(name: string): Hello | null;
  ask(name: string): void;
  renew(): void;
}

/** @internal */
export interface ClusterClock {
  readonly forQuery: number;
  review(): void;
  checkLead(): void;
}

interface Warning {
  readonly kind: "trouble";
  readonly text: string;
  readonly redactedText?: string | undefined;
  readonly code?: "misfit" | "overlong_call" | "query_failed";
  readonly reason?: string;
}

/** @internal */
export interface RuntimeNode {
  readonly name: string;
  readonly options: RuntimeOptions;
  readonly env: BaseEnv & { wallNow?(): number };
  readonly settings: BaseSettings;
  readonly sizes: { readonly entry: number; readonly pageWrites?: number; readonly quickCalls?: number };
  readonly out: Pick<BaseOutbox<MachineTimer | "live review">, "setTimer" | "cancelTimer" | "drop"> & {
    readonly batch: number;
    send(to: string, message: PeerMessage, beforeSave?: boolean): void;
    put(warning: Warning): void;
  };
  readonly links: { readonly entryBytes: number | null; readonly isReady: boolean } | null;
  readonly instanceNumber: number;
  readonly paxos: PaxosInstance<Entry>;
  readonly state: MachineState;
  readonly peers: readonly string[];
  readonly resendMs: number;
  readonly promisedEarlier: boolean;
  readonly isDecisionNeeded: boolean;
  readonly hasVote: boolean;
  readonly isOutvoted: boolean;
  readonly otherMaster: string | null;
  readonly membership: { readonly heartbeats: PeerHeartbeats };
  readonly replication: {
    readonly time: ClusterClock;
    readonly proposals: {
      readonly size: number;
      readonly bytes: number;
      readonly all: readonly { readonly update: Update }[];
      holds: ((update: Update) => boolean) | null;
      sort(rankOf: (update: Update) => number): void;
    };
  };
  createPiece<Args extends unknown[], Piece>(Class: new (...args: Args) => Piece, ...args: Args): Piece;
  leaseStatus(): { readonly mode: string };
  offerSoon(): void;
}

/**
 * A node with a machine. `MachineRuntime` is used only there, so its parts need not check that these fields are set.
 *
 * @internal
 */
export type MachineNode = RuntimeNode & {
  readonly state: {
    readonly data: MachineData;
    readonly program: Program;
    readonly build: OwnBuild;
    readonly dataVersion: DataVersion;
    readonly indexes: DerivedIndexes;
  };
};
