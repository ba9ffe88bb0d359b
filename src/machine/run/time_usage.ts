import type { FindingCode, FindingReport } from "../../protocol/diagnostic.ts";
import { setBounded } from "../../common/bounded_map.ts";
import type { Call } from "./call.ts";
import { nameOf } from "./call_names.ts";
import { rowNamedBy } from "./built_ins.ts";
import type { RuntimeNode } from "./runtime_node.ts";

const WINDOW_MS = 10_000;
/**
 * The node is reported as busy once calls take this share of a window. The scheduler gives heavy calls only about half
 * of the time while other work is waiting, so the threshold must be below that.
 */
const BUSY_SHARE = 1 / 3;
/** How long a busy window stays reported. Longer than the usual interval between two scrapes of the metrics. */
const RETENTION_MS = 60_000;
const MAX_ACCOUNTS = 100;

interface Use {
  ms: number;
  /** The account's longest call. */
  call: Call;
  callMs: number;
}

/**
 * Finds the calls that use up the node's time.
 *
 * @internal
 */
export class TimeUsage {
  #window = { untilMs: -Infinity, ms: 0, uses: new Map<string, Use>() };
  /** The latest window in which the node was busy. */
  #busy = this.#window;

  constructor(private readonly node: RuntimeNode) {}

  add(account: string, call: Call, tookMs: number): void {
    // A migration is meant to use the spare time, and the status shows it separately.
    if (rowNamedBy(call)?.usesSpareTime) return;
    const nowMs = this.node.env.now();
    if (nowMs >= this.#window.untilMs) this.#window = { untilMs: nowMs + WINDOW_MS, ms: 0, uses: new Map() };
    const window = this.#window;
    let use = window.uses.get(account);
    if (use === undefined) setBounded(window.uses, account, use = { ms: 0, call, callMs: 0 }, MAX_ACCOUNTS);
    use.ms += tookMs;
    if (tookMs > use.callMs) Object.assign(use, { call, callMs: tookMs });
    window.ms += tookMs;
    if (window.ms >= BUSY_SHARE * WINDOW_MS) this.#busy = window;
  }

  get findings(): FindingReport<FindingCode>[] {
    const { untilMs, uses } = this.#busy;
    if (this.node.env.now() > untilMs + RETENTION_MS) return [];
    const { call, call: { kind, token } } = [...uses.values()].reduce((a, b) => b.ms > a.ms ? b : a);
    // Users know maintenance as the timers whose names start with a dot.
    const shown = kind === "maintenance" ? "timer" : kind;
    return [{
      code: "busy_machine",
      ...(token !== undefined && { token }),
      text: `node ${this.node.name} has spent over a third of its time in the state machine, above all in the ` +
        `${shown} ${nameOf(call)}${token === undefined ? "" : ` of token ${token}`}`,
      next: "if other calls are too slow, make that one faster or less frequent",
    }];
  }
}
