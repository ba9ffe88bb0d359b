import type { PaxosClient } from "../../client/client.ts";
import type { NodeView } from "./node_view.ts";
import { EVEN_IF_CLOSED } from "../../protocol/requests.ts";

export const CHECK_INTERVAL_MS = 1000;
/** How long a node without a quorum of its own tries to read through any other node. Shorter outages end no request. */
const PROBE_MS = 3000;
/**
 * How many checks continue after the last waiting client has left, so that one that retries after an error fails fast
 * too.
 */
const LINGERING_CHECKS = 10;

/** `cut_off`: no quorum answers. `behind`: others answer, and may have changes that the local node will not report. */
export type Finding = "cut_off" | "behind" | "none";

/**
 * Tells waiting clients when the local node may be missing changes, so that its silence no longer means "unchanged".
 * One check serves them all.
 */
export class QuorumMonitor {
  readonly #listeners = new Set<(finding: Finding) => void>();
  #idleChecks = LINGERING_CHECKS;
  #isProbing = false;
  #hasProbeFailed = false;
  /** The instance at which the last probe found the cluster. */
  #probedInstance: number | null = null;

  constructor(
    private readonly node: NodeView,
    private readonly client: Pick<PaxosClient, "status" | "kv">,
    private readonly stopping: AbortSignal,
  ) {
    stopping.addEventListener("abort", () => this.#notify("none"));
  }

  get isCutOff(): boolean {
    return this.#hasProbeFailed && !this.node.execution.health.isInTouch;
  }

  /** Calls the listener after each check. Returns a function that stops it. */
  subscribe(listener: (finding: Finding) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Waits for the next check, which keeps clients from retrying in a tight loop. */
  staysCutOff(): Promise<boolean> {
    if (this.stopping.aborted) return Promise.resolve(false);
    return new Promise((resolve) => {
      const unsubscribe = this.subscribe((finding) => {
        unsubscribe();
        resolve(finding === "cut_off");
      });
    });
  }

  /** Call this every `CHECK_INTERVAL_MS`. It sends nothing unless somebody subscribes, or `isObserved`. */
  check(isObserved = false): void {
    this.#idleChecks = isObserved || this.#listeners.size > 0 ? 0 : this.#idleChecks + 1;
    const isWanted = this.#idleChecks < LINGERING_CHECKS;
    // An idle node notices that its outgoing packets are lost only when a request goes unanswered, so make it poll its
    // peers.
    if (isWanted) this.client.status(this.node.name, { reach: true, timeoutMs: CHECK_INTERVAL_MS }).catch(() => {});
    if (!isWanted || this.node.execution.health.isInTouch) [this.#hasProbeFailed, this.#probedInstance] = [false, null];
    else if (!this.#isProbing) this.#probe();
    this.#notify(this.isCutOff ? "cut_off" : "none");
  }

  async #probe(): Promise<void> {
    this.#isProbing = true;
    const found = await this.client.kv.get("", { ...EVEN_IF_CLOSED, keysOnly: true, timeoutMs: PROBE_MS }).catch(() =>
      null
    );
    this.#isProbing = false;
    if (this.stopping.aborted) return;
    this.#hasProbeFailed = found === null || found.outcome === "unknown";
    if (this.#hasProbeFailed) return this.#notify(this.isCutOff ? "cut_off" : "none");
    const instance = found?.outcome === "value" ? found.nodeInstanceNumber : null;
    if (instance === null || instance !== this.#probedInstance) this.#notify("behind");
    this.#probedInstance = instance;
  }

  #notify(finding: Finding): void {
    for (const listener of [...this.#listeners]) listener(finding);
  }
}
