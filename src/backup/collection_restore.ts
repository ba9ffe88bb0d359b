// Sends the changes of `restore --collection`, while the machine goes on serving.
import type { CallOptions, PaxosClient } from "../client/client.ts";
import { fromJson } from "../common/json.ts";
import { type Reversion, REVERT, type RevertArgument } from "../machine/run/revert.ts";
import { kindOfCode } from "../store/refusals.ts";
import { ReadError } from "./store_contents.ts";

/** A command's result has 1,000 bytes for the positions of its items. */
const PAGE_ITEMS = 200;
/** Small enough that the application's commands hardly wait. */
const PAGE_UNITS = 100_000;
/** More show that the point does not fit the machine, and each takes several requests to find. */
const MAX_REFUSALS = 100;

interface RevertListener {
  reverted(item: Reversion): void;
  /** The item has changed since it was compared. */
  kept(item: Reversion): void;
  refused(item: Reversion, reason: string): void;
}

/** Its methods throw a `ReadError`. */
export class Reverter {
  #page: Reversion[] = [];
  #units = 0;
  #refusals = 0;

  constructor(
    private readonly client: PaxosClient,
    private readonly header: string,
    private readonly call: CallOptions,
    private readonly listener: RevertListener,
  ) {}

  /** `stored` is the item's present text, which the command rewrites even for one field. */
  async add(item: Reversion, stored: string | null): Promise<void> {
    const units = item.key.length + (stored?.length ?? 0) + (item.to?.length ?? 0);
    if (this.#page.length === PAGE_ITEMS || this.#units + units > PAGE_UNITS) await this.flush();
    this.#page.push(item);
    this.#units += units;
  }

  async flush(): Promise<void> {
    const page = this.#page;
    [this.#page, this.#units] = [[], 0];
    if (page.length > 0) await this.#send(page);
  }

  /** One item that does not fit refuses its whole command, so the halves are then sent apart. */
  async #send(items: readonly Reversion[]): Promise<void> {
    const argument: RevertArgument = { header: this.header, items };
    const sent = await this.client.propose(JSON.stringify([REVERT, argument]), this.call);
    if (sent.outcome === "chosen") {
      const kept = new Set(fromJson<number[]>(sent.result!));
      return items.forEach((item, position) => this.listener[kept.has(position) ? "kept" : "reverted"](item));
    }
    const { reason } = sent;
    if (sent.outcome === "unknown") throw new ReadError({ outcome: "unknown", reason });
    const isItemsFault = (sent.cause === "refused" || sent.cause === "too_large") && !sent.denied &&
      kindOfCode(sent.code) !== "unavailable";
    if (!isItemsFault || this.#refusals === MAX_REFUSALS) {
      throw new ReadError({ outcome: "refused", cause: "refused", reason });
    }
    if (items.length === 1) {
      this.#refusals++;
      return this.listener.refused(items[0]!, reason);
    }
    await this.#send(items.slice(0, items.length >> 1));
    await this.#send(items.slice(items.length >> 1));
  }
}
