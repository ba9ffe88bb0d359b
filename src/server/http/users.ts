// Who uses how much of a node, for `/status`, `/ui` and the metrics.
import type { TokenUsage } from "./access/token_limits.ts";
import type { UserReport } from "./counts.ts";
import { MONITORING, OTHERS, type Shares } from "./shares.ts";

export function userReports(tokens: readonly TokenUsage[], shares: Shares): UserReport[] {
  const users: (Partial<TokenUsage> & { name: string })[] = [...tokens, { name: OTHERS }, { name: MONITORING }];
  return users.map((
    { name, commandBytes = null, bytes = null, maxBytes = null, keys = null, leases = null, maxLeases = null },
  ) => ({
    name,
    stored_bytes: bytes,
    limit_bytes: maxBytes,
    command_bytes: commandBytes,
    keys,
    leases,
    limit_leases: maxLeases,
    connections: shares.connections.usedBy(name),
    requests: shares.requests.usedBy(name),
    polls: shares.polls.usedBy(name),
    transfer_bytes: shares.upload_bytes.usedBy(name) + shares.download_bytes.usedBy(name),
  }));
}
