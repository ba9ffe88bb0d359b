import { type ClientResponse, LIVE_CHECK } from "../../protocol/requests.ts";
import type { Router } from "../routing/router.ts";
import type { Verdict } from "../transport/answers.ts";

/** The pause between two checks. */
const CHECK_MS = 2000;
/** How long only the chosen node is asked. It may be running a query, which a move would repeat. */
const PATIENCE_MS = 1000;

/**
 * Chooses the node that runs a client's live queries. Its silence means "unchanged" only while it is up, reaches a
 * quorum and has caught up. One linearizable read shows all three, for all the queries.
 *
 * @internal
 */
export class LiveNode {
  #name: string | undefined;
  readonly #followers = new Set<(node: string) => void>();
  #checkAtMs = performance.now() + CHECK_MS;
  #isChecking = false;
  #stopTimer = (): void => {};

  constructor(private readonly router: Router) {}

  /** All nodes, the chosen one first. */
  get candidates(): readonly string[] {
    const first = this.#name ?? this.#local;
    return this.router.nodes.candidates().toSorted((a, b) => Number(b === first) - Number(a === first));
  }

  get #local(): string | undefined {
    const { local } = this.router.exchange;
    return local?.isInTouch() ? local.name : undefined;
  }

  /** Calls `follower` with the chosen node, now and after each check, until the signal aborts. */
  follow(follower: (node: string) => void, signal: AbortSignal): void {
    if (this.#followers.add(follower).size === 1) this.#schedule();
    signal.addEventListener("abort", () => {
      this.#followers.delete(follower);
      if (this.#followers.size === 0) this.#stopTimer();
    });
    follower(this.#name ??= this.candidates[0]!);
  }

  /** Moves to the first node that proves to be current. `favorite` gets a head start. */
  async check(favorite?: string): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    const current = (favorite && await this.#findCurrent([favorite], PATIENCE_MS)) ??
      await this.#findCurrent(this.candidates, LIVE_CHECK.timeoutMs);
    this.#isChecking = false;
    // Extra checks must not postpone the regular one, which returns to the local node.
    if (favorite !== undefined) this.#checkAtMs = performance.now() + CHECK_MS;
    this.#schedule();
    if (current === undefined) return;
    this.#name = current;
    for (const follower of this.#followers) follower(current);
  }

  #schedule(): void {
    this.#stopTimer();
    if (this.#followers.size === 0) return;
    const delayMs = Math.max(this.#checkAtMs - performance.now(), 0);
    this.#stopTimer = this.router.exchange.timers.start(delayMs, () => this.check(this.#local ?? this.#name));
  }

  async #findCurrent(nodes: readonly string[], timeoutMs: number): Promise<string | undefined> {
    // The polls themselves report errors such as a missing permission.
    const found = await this.router.ask(nodes, LIVE_CHECK, performance.now() + timeoutMs, judge).catch(() => null);
    return found?.kind === "final" ? found.node : undefined;
  }
}

function judge(response: ClientResponse): Verdict<null> {
  return { kind: response.result === "leases" ? "final" : "refusal", value: null };
}
