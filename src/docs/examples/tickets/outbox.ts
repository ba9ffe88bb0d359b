import { setTimeout as sleep } from "node:timers/promises";
import type { PaxosClient } from "@paxos/client";
import Shop, { type Order } from "./shop.ts";

/** Sends each confirmation at least once: if a process dies between `send` and `confirmMail`, it is sent again. */
export async function runOutbox(client: PaxosClient, send: (order: Order) => unknown, signal: AbortSignal) {
  const shop = client.machine(Shop);
  while (!signal.aborted) {
    try {
      for await (const key of shop.watch("nextMail", undefined, { signal })) {
        if (!key) continue;
        const claim = await shop.do("claimMail", key);
        // The query's answer may be unchanged now, so only a new watch would yield it again.
        if (claim.outcome !== "chosen") throw new Error(claim.reason);
        if (!claim.answer) continue;
        await send(claim.answer);
        await shop.do("confirmMail", claim.answer.id);
      }
    } catch (error) {
      console.error(`the outbox will try again: ${error}`);
    }
    await sleep(1000, null, { signal }).catch(() => {});
  }
}
