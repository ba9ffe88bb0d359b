// Recognizes the clients of 0.1 and 0.2, which send one removal to all nodes.
import { setBounded } from "../node/bounded_map.ts";
import type { ClientAddress } from "../node/ports.ts";
import type { RemoveRequest } from "../protocol/requests.ts";

/** A removal follows its status request at once, so few addresses need to be remembered. */
const MAX_ADDRESSES = 64;

/**
 * Such a client discards a refusal unless every node refuses, which a node that is down never does. `not_chosen` could be
 * false, because another node may accept the removal. So it gets the reason with the outcome `unknown`.
 *
 * Its removal looks like that of a newer client. The status request before it differs: it lacks `reach`.
 */
export class HedgingClients {
  /** Whether any status request from the address had `reach`, the most recent address last. */
  readonly #hasAskedReach = new Map<ClientAddress, boolean>();

  sawStatusRequest(address: ClientAddress, reach: boolean): void {
    setBounded(this.#hasAskedReach, address, reach || this.#hasAskedReach.get(address) === true, MAX_ADDRESSES);
  }

  hasSent(address: ClientAddress, { clusterId }: RemoveRequest): boolean {
    return clusterId === undefined && this.#hasAskedReach.get(address) === false;
  }
}
