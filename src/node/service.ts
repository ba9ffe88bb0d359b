import type { ClientAddress } from "./ports.ts";
import type { ClientRequest } from "./requests.ts";
import type { UpdateResult } from "./state/sessions.ts";

/** What the chain needs from the room above it, which answers clients. */
export interface Service {
  /** Whether a client waits for the decision of the current instance. */
  readonly wantDecision: boolean;
  /** Takes a request. The answer may come later. */
  receive(from: ClientAddress, request: ClientRequest): void;
  /** A message from this peer has arrived. */
  heard(peer: string): void;
  /** An instance was applied, with these results. */
  applied(results: readonly UpdateResult[]): void;
  /** The node has started, or has caught up from a snapshot. It does not know the updates in between. */
  skipped(): void;
  /** Sends clients that wait here to the node that can serve them, if there is one. */
  redirectAll(): void;
  /** A timer has gone off. */
  timerFired(name: string): void;
}

/** A chain alone answers nobody. */
export const NO_SERVICE: Service = {
  wantDecision: false,
  receive() {},
  heard() {},
  applied() {},
  skipped() {},
  redirectAll() {},
  timerFired() {},
};
