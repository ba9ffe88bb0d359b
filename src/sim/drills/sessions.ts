import type { Update } from "../../store/entry.ts";
import type { Drill } from "./drill.ts";

/** More than a crowded table holds. */
const MAX_SESSIONS = 20;

/**
 * Fills the session table, brings a session in through the reserve for renewals, and reuses it for a write. The client
 * also asks a node that has missed the renewal. `OutcomeChecker` judges the answers.
 */
export function reuseRenewalSession(drill: Drill): void {
  const { names } = drill;
  const first = names[0]!;
  const lagging = names.at(-1)!;
  const openedAt = drill.node(first)!.instanceNumber;
  for (let count = 0; count < MAX_SESSIONS; count++) {
    if (drill.transact(first, { op: "check", key: "load" })?.outcome !== "chosen") break;
  }
  drill.wait(50);
  const request = (sequence: number, command: Omit<Update, "session">) =>
    ({
      operation: "propose",
      update: { ...command, session: [openedAt, "reused", sequence] },
      timeoutMs: 1000,
    }) as const;
  const write = request(2, { key: "reused", value: "reused" });
  drill.isolate(lagging, () => {
    drill.decide(first, () => request(1, { value: null, steps: [{ op: "renew", lease: "none" }] }));
    drill.decide(first, () => write);
    drill.send(lagging, write);
    drill.wait(10);
  });
}
