import { fromJson } from "../../common/json.ts";
import { machineFailure, markRefusal, REFUSALS } from "../../store/refusals.ts";
import { encodeFor, REFUSAL_DATA } from "./plain_json.ts";

/**
 * Refuses a command or query with data for the caller, whose error or outcome then has `kind: "refusal"` and this
 * `data`.
 *
 * ```ts
 * import { collection, machine, Refusal } from "@paxos/paxos/machine";
 *
 * const Stock = machine({
 *   name: "stock",
 *   collections: { stock: collection<string, number>() },
 *   commands: {
 *     take({ stock }, { item, count }: { item: string; count: number }) {
 *       const left = stock.get(item) ?? 0;
 *       if (count > left) throw new Refusal({ left }, "not enough in stock");
 *       stock.set(item, left - count);
 *     },
 *   },
 * });
 * try {
 *   new Stock().do("take", { item: "chair", count: 3 });
 * } catch (error) {
 *   if (error instanceof Refusal) console.log(error.data); // { left: 0 }
 * }
 * ```
 */
export class Refusal extends Error {
  /** The data as the caller gets it, after a round trip through JSON. */
  readonly data: unknown;

  /**
   * `message` becomes the `message` of the caller's error, or the `reason` of its outcome.
   *
   * @throws If the message is no string, or the data is not JSON, or takes more than 4,000 bytes.
   */
  constructor(data: unknown, message: string = REFUSALS.noReason().text) {
    super(message);
    if (typeof message !== "string") {
      throw machineFailure(
        "the message of a Refusal must be a string, and comes second: use new Refusal(data, message)",
      );
    }
    this.name = "Refusal";
    const json = encodeFor(REFUSAL_DATA, data) ?? "null";
    this.data = fromJson(json);
    markRefusal(this, { code: "machine", data: json });
  }
}
