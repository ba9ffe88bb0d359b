import type { PaxosClient } from "../../client/client.ts";
import { parseSessionNote } from "../../system/security/lease_owner.ts";
import type { Notice } from "../../client/diagnosis/findings.ts";
import { counted } from "../../system/platform/counted.ts";

/** Reports the Consul sessions of absent nodes that never expire. Their clients may have died with the host. */
export async function sessionNotices({ kv }: PaxosClient, absent: readonly string[]): Promise<Notice[]> {
  const found = absent.length === 0 ? null : await kv.leases({ timeoutMs: 1000 });
  const lasting = found?.outcome === "value" ? found.leases.filter(({ ttlMs }) => ttlMs === undefined) : [];
  return absent.flatMap((node): Notice[] => {
    const own = lasting.filter(({ note }) => parseSessionNote(note)?.node === node);
    const text = `node ${node} has ${counted(own.length, "Consul session")} without a TTL, whose locks stay held`;
    return own.slice(0, 1).map(({ id }) => ({
      kind: "lasting_locks",
      node,
      text,
      next: `end each one whose client is dead, as in: paxos lease revoke ${id}`,
    }));
  });
}
