import { fromJson } from "../../common/json.ts";
import type { Effect } from "../../node/ports.ts";
import type { ClientRequest } from "../../protocol/requests.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";

export const ORDER_RULE = "a batch runs only after all commands of the batch that it names as its predecessor";

/** Where in the chain a batch got its result, and how many of its commands ran there. */
type Run = Readonly<{ instanceNumber: number; position: number; count: number; isWhole: boolean }>;

/** Judges each pair once both have a result, because nodes may announce the two instances in either order. */
export class OrderChecker implements Checker {
  /** The session tags of the pairs that are yet to be judged: each batch with its predecessor. */
  readonly #predecessors = new Map<string, string>();
  readonly #runs = new Map<string, Run>();

  requested(request: ClientRequest): void {
    if (request.operation !== "propose" || request.after === undefined) return;
    this.#predecessors.set(String(request.update.session), String(request.after.session));
  }

  announced(_witness: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen") return null;
    const { instanceNumber, results } = effect;
    for (const [position, result] of results.entries()) {
      const { operation, isNew } = result;
      const call = operation.kind === "commit" ? operation.call : undefined;
      if (!isNew || call?.kind !== "batch") continue;
      const count = result.kind === "applied" ? fromJson<unknown[]>(result.result!).length : 0;
      this.#runs.set(String(call.session), {
        instanceNumber,
        position,
        count,
        isWhole: count === call.commands.length,
      });
    }
    for (const [tag, earlierTag] of this.#predecessors) {
      const earlier = this.#runs.get(earlierTag);
      const later = this.#runs.get(tag);
      if (earlier === undefined || later === undefined) continue;
      this.#predecessors.delete(tag);
      const isBehind = (later.instanceNumber - earlier.instanceNumber || later.position - earlier.position) > 0;
      if (later.count === 0 || (isBehind && earlier.isWhole)) continue;
      const message = `batch ${tag} runs in instance ${later.instanceNumber}, but its predecessor ${earlierTag} runs ` +
        `${earlier.isWhole ? "later" : "only in part"}, in instance ${earlier.instanceNumber}`;
      return { kind: "linearizability", rule: ORDER_RULE, message };
    }
    return null;
  }
}
