// What the callers of a node's HTTP service share, and how much there is of it.
import { MAX_OUTSTANDING } from "../../client/routing/sessions.ts";
import { formatBytes } from "../../common/byte_sizes.ts";
import type { RecentRefusals } from "./node_view.ts";
import { Pool } from "./pool.ts";

/** The users that are not named tokens. No token's name has parentheses. */
export const OTHERS = "(others)";
export const MONITORING = "(monitoring)";

export const MAX_LONG_POLLS = 5120;

const FIND_LEAK = "look for a leak in that application, or spread the clients over more nodes";
const FIND_STALL = "look for a slow or frozen client, or spread the clients over more nodes";

const RESOURCES = {
  /** The open-file limit and the memory determine their number. */
  connections: {
    limit: Infinity,
    preempts: true,
    what: "open files for connections",
    next: "look for a leak in that application, or raise the open-file limit (LimitNOFILE=)",
  },
  /** Requests in progress, including long polls. */
  requests: { limit: 10_000, what: "capacity for requests", next: FIND_LEAK },
  polls: { limit: MAX_LONG_POLLS, preempts: true, what: "long polls", next: FIND_LEAK },
  /**
   * The limit is what the node's own client sends at once. It would queue further writes in order of arrival,
   * regardless of the user.
   */
  writes: {
    limit: MAX_OUTSTANDING,
    what: "capacity for writes in progress",
    next: "find out why that application writes so much, or what slows the cluster",
  },
  upload_bytes: { limit: 4_000_000, what: "memory for uploads", next: FIND_STALL },
  download_bytes: { limit: 4_000_000, what: "memory for downloads", next: FIND_STALL },
  /** Each streamed list holds one page. */
  lists: { limit: 32, what: "capacity for large lists", next: FIND_STALL },
  /** Each read of `/history` scans the whole history, and may hold megabytes. */
  histories: { limit: 8, what: "capacity for reads of /history", next: FIND_LEAK },
  /**
   * Readers of `/events` who may see values have their own pool, so that those who get redacted events cannot use up
   * their places.
   */
  event_readers: { limit: 16, preempts: true, what: "capacity for readers of /events", next: FIND_LEAK },
  redacted_event_readers: { limit: 16, preempts: true, what: "capacity for readers of /events", next: FIND_LEAK },
} as const;

const CONNECTION_MEMORY = {
  what: "memory for connections",
  next: "look for a leak in that application, or give the node more memory",
} as const;

export type Resource = keyof typeof RESOURCES;
export type Shares = Readonly<Record<Resource, Pool>>;

/** `isBoundByMemory` tells whether memory limits the connections, rather than open files. */
export function createShares(
  node: string,
  refusals: Pick<RecentRefusals, "add">,
  isBoundByMemory: () => boolean = () => false,
): Shares {
  const pools = Object.entries(RESOURCES).map(([resource, options]) => {
    const onExhausted = (user: string | null, amount: number): void => {
      const { what, next } = resource === "connections" && isBoundByMemory() ? CONNECTION_MEMORY : options;
      const isToken = user !== null && user !== OTHERS && user !== MONITORING;
      const who = isToken ? `token ${user}` : user === OTHERS ? "clients without a named token" : "monitoring";
      const [own, all] = [amount, Math.max(pool.used, pool.limit)].map(
        resource.endsWith("_bytes") ? formatBytes : String,
      );
      const held = user === null ? "" : `, and ${own} of ${all} are held by ${who}`;
      const text = `node ${node} has run out of ${what}${held}`;
      refusals.add({ code: `out_of_${resource as Resource}`, ...(isToken && { token: user }), text, next });
    };
    const pool: Pool = new Pool({ ...options, onExhausted });
    return [resource, pool];
  });
  return Object.fromEntries(pools);
}
