import { LeaseError, PaxosClient } from "@paxos/paxos/client";

async function backUp(copy: (signal: AbortSignal) => Promise<void>) {
  using client = await PaxosClient.fromConfig();
  await using lease = await client.acquire("backup");
  await copy(lease.signal);
  if (lease.signal.reason instanceof LeaseError) console.log(lease.signal.reason.message);
}
