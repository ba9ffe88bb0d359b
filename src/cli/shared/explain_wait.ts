import type { PaxosClient } from "../../client/client.ts";
import type { ClusterConfiguration } from "../../config/configuration.ts";
import { platform } from "../../platform/platform.ts";
import { escapeForTerminal } from "./escape.ts";
import { asTyped } from "./self.ts";
import type { Terminal } from "./terminal.ts";

/** Both the delay before requesting the nodes' status and the timeout of that request. */
const NOTICE_DELAY_MS = 500;

/** Waits for an outcome. If that takes longer than a second, prints the reason once. */
export async function explainWait<T>(
  client: PaxosClient,
  configuration: ClusterConfiguration,
  terminal: Terminal,
  outcome: Promise<T>,
): Promise<T> {
  let isWaiting = true;
  const stopTimer = platform.startTimer(NOTICE_DELAY_MS, async () => {
    // Most commands end sooner, and need not load these.
    const { askNodes } = await import("../diagnosis/reports.ts");
    const { missingConfiguration, reasonsToWait } = await import("../diagnosis/summary.ts");
    const reports = await askNodes(client, { timeoutMs: NOTICE_DELAY_MS, reach: false });
    if (!isWaiting) return;
    const missing = missingConfiguration(reports, configuration);
    for (const reason of [...reasonsToWait(reports), ...missing === null ? [] : [missing]]) {
      terminal.note(escapeForTerminal(asTyped(reason)));
    }
  });
  try {
    return await outcome;
  } finally {
    isWaiting = false;
    stopTimer();
  }
}
