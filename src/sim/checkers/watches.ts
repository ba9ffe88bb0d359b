import { instanceAfter } from "../../protocol/instance_numbers.ts";
import type { ChangesRequest, ClientRequest, ClientResponse } from "../../protocol/requests.ts";
import type { KeyChange } from "../../store/rows/changes.ts";
import { instanceOf, revisionOf } from "../../store/steps.ts";
import type { Violation } from "../world/events.ts";
import type { Checker } from "./checker.ts";
import type { TrueChain } from "./true_chain.ts";

/**
 * Each answer to `changes` must hold exactly what the true chain has changed in its range. A watcher continues where
 * its last answer has ended, so its whole stream is then right, whichever nodes it asks.
 */
export class WatchChecker implements Checker {
  readonly #requests = new Map<string, ChangesRequest>();

  constructor(readonly chain: TrueChain) {}

  requested(request: ClientRequest): void {
    if (request.operation === "changes") this.#requests.set(request.requestId, request);
  }

  answered(response: ClientResponse): Violation | null {
    const request = this.#requests.get(response.requestId);
    if (request === undefined || response.result !== "changes") return null;
    const { key, prefix, after } = request;
    const { node, changes, through } = response;
    const expected = this.#changesBetween(after, through)?.filter(([name]) =>
      prefix ? name.startsWith(key) : name === key
    );
    if (expected === undefined) return null;
    const [has, wants] = [changes, expected].map((list) => list.map((change) => JSON.stringify(change)).join(" "));
    if (has === wants && through >= after) return null;
    return {
      kind: "linearizability",
      rule: "a watcher gets every change in order, with transactions whole, or hears of a gap",
      message: `for ${key} above revision ${after} and up to ${through}, node ${node} reports ` +
        `${has || "nothing"} instead of ${wants || "nothing"}`,
    };
  }

  /** Returns `null` if a decision is unknown. */
  #changesBetween(after: number, through: number): KeyChange[] | null {
    const { chain } = this;
    const changes: KeyChange[] = [];
    for (let at = Math.max(instanceOf(after + 1), 0); at <= instanceOf(through);) {
      const own = chain.changesOf(at);
      if (own === undefined) return null;
      changes.push(...own);
      at = instanceAfter(chain.decisions.get(at)!.entry, at);
    }
    return changes.filter((change) => revisionOf(change) > after && revisionOf(change) <= through);
  }
}
