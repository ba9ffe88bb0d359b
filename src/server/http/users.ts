// Who uses how much of a node, for `/status`, `/ui` and the metrics.
import type { TokenUsage } from "./access/token_limits.ts";
import { MONITORING, OTHERS, type Shares } from "./shares.ts";

/** What is not counted for a user, or not limited, is `null`. */
export const USER_FIELDS = {
  stored_bytes: "Size of the keys that the token may write",
  limit_bytes: "Size at which the token's writes are refused",
  keys: "Number of keys that the token may write",
  leases: "Number of leases that the token has granted",
  limit_leases: "Number of leases at which the token's grants are refused",
  connections: "Open HTTP connections on this node",
  requests: "HTTP requests in progress on this node",
  polls: "Long polls on this node",
  transfer_bytes: "Size of the large bodies in transit on this node",
} as const;

export type UserReport = { readonly name: string } & Readonly<Record<keyof typeof USER_FIELDS, number | null>>;

export function userReports(tokens: readonly TokenUsage[], shares: Shares): UserReport[] {
  const users: (Partial<TokenUsage> & { name: string })[] = [...tokens, { name: OTHERS }, { name: MONITORING }];
  return users.map(({ name, bytes = null, maxBytes = null, keys = null, leases = null, maxLeases = null }) => ({
    name,
    stored_bytes: bytes,
    limit_bytes: maxBytes,
    keys,
    leases,
    limit_leases: maxLeases,
    connections: shares.connections.usedBy(name),
    requests: shares.requests.usedBy(name),
    polls: shares.polls.usedBy(name),
    transfer_bytes: shares.upload_bytes.usedBy(name) + shares.download_bytes.usedBy(name),
  }));
}
