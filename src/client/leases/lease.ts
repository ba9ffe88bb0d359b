// The public types of client leases.
import { ReportedError } from "../../system/platform/errors.ts";

/** The options of a lease. */
export interface LeaseOptions {
  /**
   * What `get` shows while this program holds the lease, such as the name of its host. The default is a random name.
   */
  readonly value?: string;
  /**
   * Another program takes over after this long without a renewal, in milliseconds from 1000 to 86,400,000 (a day). A
   * contender with a longer one waits for that instead. The default is 10,000, as for `paxos elect`.
   */
  readonly ttlMs?: number;
  /**
   * `acquire` gives up with a `LeaseError` after waiting this many milliseconds; 0 tries once. It never ends a lease
   * that is held. By default there is no limit. `terms` ignores it.
   */
  readonly timeoutMs?: number;
  /** Ends the wait for the lease. */
  readonly signal?: AbortSignal;
}

/**
 * The right to do something that only one program may do at a time. The client renews it until it is released or lost.
 *
 * It comes from {@link PaxosClient.acquire} or {@link PaxosClient.terms}.
 *
 * ```ts
 * const first = await client.acquire("backup");
 * await first.release();
 * await using second = await client.acquire("backup");
 * console.log(first.signal.aborted, second.fence > first.fence); // true true
 * ```
 */
export interface HeldLease {
  /**
   * The fencing token, which increases with each holder. Protected resources should reject tokens below the highest
   * seen.
   */
  readonly fence: number;
  /**
   * Aborts when the work must stop. If renewals fail, that is at least a third of the ttl before anybody else takes
   * over.
   */
  readonly signal: AbortSignal;
  /**
   * Lets the next contender take over at once, so stop the work first. If the cluster does not answer, contenders wait
   * for the ttl.
   */
  release(): Promise<void>;
  /** Releases the lease at the end of a block with `await using`, which Node.js has from version 24. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * A lease has ended, or could not be acquired, as when its value cannot be stored or three claims in a row are too slow
 * for `ttlMs`.
 */
export class LeaseError extends ReportedError {}
