import type { ClientAddress } from "./ports.ts";
import type { ClientRequest } from "../protocol/requests.ts";
import type { UpdateResult } from "../store/sessions.ts";

/** The chain's interface to the layer that serves clients. */
export interface Service {
  /** Whether a client waits for the decision of the current instance. */
  readonly wantDecision: boolean;
  /**
   * Whether a client waits for a key or a query to change, also over HTTP.
   *
   * @internal
   */
  readonly isWatched?: boolean;
  /** Handles a request. The answer may come later. */
  receive(from: ClientAddress, request: ClientRequest): void;
  /** A message from this peer has arrived. */
  heard(peer: string): void;
  /** An instance was applied, with these results. */
  applied(results: readonly UpdateResult[]): void;
  /** The node has started, or has caught up from a snapshot. It does not know the updates in between. */
  skipped(): void;
  /** Sends clients that wait here to the node that can serve them, if there is one. */
  redirectAll(): void;
  /**
   * The node turns to another cluster, which must not get the writes that wait here.
   *
   * @internal
   */
  leaveCluster(): void;
  /** Called when the named timer expires. */
  timerFired(name: string): void;
}

/** The service of a bare `Chain`, which ignores clients. */
export const NO_SERVICE: Service = {
  wantDecision: false,
  receive() {},
  heard() {},
  applied() {},
  skipped() {},
  redirectAll() {},
  leaveCluster() {},
  timerFired() {},
};
