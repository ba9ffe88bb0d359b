import type { Effect } from "../../node/ports.ts";
import type { ClientRequest, ClientResponse } from "../../protocol/requests.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";

/** Compares every final outcome that a node sends with the chain, whether or not a client receives it. */
export class OutcomeChecker implements Checker {
  /** The session tag of each request for an update. */
  readonly #tags = new Map<string, string>();
  /**
   * By tag: the instance that applied the update, or `null` if it failed there or was refused for good, and who says
   * so.
   */
  readonly #outcomes = new Map<string, { readonly appliedAt: number | null; readonly source: string }>();

  requested(request: ClientRequest): void {
    if (request.operation === "propose") this.#tags.set(request.requestId, String(request.update.session));
  }

  announced(_witness: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen") return null;
    const { instanceNumber, results } = effect;
    for (const { update, applied, isNew, expired } of results) {
      if (!isNew || expired) continue;
      const violation = this.#compare(String(update.session), applied ? instanceNumber : null, "the chain");
      if (violation !== null) return violation;
    }
    return null;
  }

  answered(response: ClientResponse): Violation | null {
    const tag = this.#tags.get(response.requestId);
    if (tag === undefined || response.result !== "proposed" || response.outcome === "unknown") return null;
    return this.#compare(tag, response.outcome === "chosen" ? response.instanceNumber : null, `node ${response.node}`);
  }

  #compare(tag: string, appliedAt: number | null, source: string): Violation | null {
    const earlier = this.#outcomes.get(tag);
    if (earlier === undefined) this.#outcomes.set(tag, { appliedAt, source });
    if (earlier === undefined || earlier.appliedAt === appliedAt) return null;
    // The exactly-once checker reports a chain that contradicts itself.
    if (source === "the chain" && earlier.source === source) return null;
    const says = (at: number | null) => at === null ? "not chosen" : `chosen in instance ${at}`;
    return {
      kind: "linearizability",
      rule: "a final outcome is true",
      message: `update ${tag} is ${says(earlier.appliedAt)} according to ${earlier.source}, ` +
        `and ${says(appliedAt)} according to ${source}`,
    };
  }
}
