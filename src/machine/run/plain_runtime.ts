import type { Operation } from "../../store/operations.ts";
import type { Runtime } from "./runtime.ts";

/** The runtime of the built-in store, which has no code to run. */
export const PLAIN_RUNTIME: Runtime = {
  pacing: { busyUntilMs: -Infinity, holdsEntries: false, expectMessages() {}, awaitRetry() {} },
  routing: {
    isMixed: false,
    differsFrom: () => false,
    hasWorkBeyond: () => false,
    compareAsMaster: () => 0,
    peerForCommand: () => null,
    peerForQuery: () => null,
    refusalOfQuery: () => null,
    codeForClient: (code) => code,
  },
  reports: {
    status: () => ({ troubles: [] }),
    findings: () => [],
    usage: () => ({}),
    activity: () => null,
    takeCauseOf: () => null,
  },
  queries: null,
  hasDueCalls: false,
  resultForClient: (_call, result) => result,
  // Without a machine, no update is a call.
  complete: (entry, { items }) => ({ ...entry, operations: items as readonly Operation[] }),
  applied() {},
  skipped() {},
  review() {},
  timerFired() {},
  tell: () => ({}),
  hear() {},
  receive() {},
  leave: () => false,
};
