import type { PeerMessage } from "../../protocol/messages.ts";
import type { Checker } from "../checkers/checker.ts";
import type { ClustersChecker } from "../checkers/clusters.ts";
import type { TrueChain } from "../checkers/true_chain.ts";
import type { Scheduler, Violation } from "./events.ts";
import type { Host, HostOptions } from "./host.ts";

/** A class of steps that complete immediately, without events, to keep counterexamples short. */
export type Shortcut = "saves" | "joins" | "clients";

/** The options of a world. */
export interface WorldOptions {
  /** The hosts. */
  readonly hosts: readonly Omit<HostOptions, "trueNow" | "saving">[];
  /** The class of the hosts. */
  readonly hostClass?: typeof Host;
  /** The number of clients. */
  readonly clients: number;
  /** The checkers. */
  readonly checkers: readonly Checker[];
  /** Collects the decisions of the first cluster. */
  readonly chain?: TrueChain;
  /** Tracks all clusters, if it is among the checkers. */
  readonly clusters?: ClustersChecker;
  /** Violations to ignore, so that a worse one can follow. */
  readonly tolerates?: readonly Violation["kind"][];
  /**
   * Describes what a node has thrown.
   *
   * @internal
   */
  readonly describeError?: (error: unknown) => string;
  /** Whether to continue after the first violation. */
  readonly goesOn?: boolean;
  /** Decides when things happen. */
  readonly scheduler: Scheduler;
  /** Steps that complete immediately, without events. */
  readonly shortcuts?: ReadonlySet<Shortcut>;
}

/** Returns a message's type in schedules, which is `welcome` for the reply to a `join`. */
export function typeOf(message: PeerMessage): string {
  return message.type === "snapshot" && message.answers !== null ? "welcome" : message.type;
}

/** Returns the shortcut that makes datagrams of this type automatic. */
export function shortcutFor(type: string): Shortcut | null {
  if (type === "requests" || type === "responses") return "clients";
  return ["join", "welcome", "hello"].includes(type) ? "joins" : null;
}
