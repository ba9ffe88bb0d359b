// A query with the token of a command sees that command, and may miss later ones. So any node that has applied the
// command can answer it without asking its peers.
import { AT_LEAST } from "../api/on_behalf.ts";
import type { CallOptions } from "../api/options.ts";
import type { DirectReads } from "./direct_reads.ts";
import type { Found, QueryBatches } from "./query_batches.ts";
import type { Router } from "../routing/router.ts";

const TOKEN = /^([\w-]*)\.(\d{1,15})$/;

const INVALID = "the option atLeast is invalid: pass a connection's token unchanged, or undefined";
const FOREIGN =
  "the token in atLeast is not from this cluster, is ahead of it, or predates its recovery: ask without it";

export class TokenReads {
  #last: Readonly<{ token: string; clusterId: string; instance: number }> | undefined;

  constructor(
    private readonly router: Router,
    private readonly queries: QueryBatches,
    private readonly direct: DirectReads,
  ) {}

  /** Returns a text if the token is refused. */
  ask(
    name: string,
    text: string,
    options: CallOptions,
    token: unknown,
    isOnlyCall: boolean,
  ): Found | string | Promise<Found | string> {
    if (this.#last === undefined || token !== this.#last.token) {
      const [, clusterId, instance] = (typeof token === "string" && TOKEN.exec(token)) || [];
      if (clusterId === undefined) return INVALID;
      this.#last = { token: token as string, clusterId, instance: Number(instance) };
    }
    const { clusterId, instance } = this.#last;
    const found = this.direct.atLeast(text, options, isOnlyCall, clusterId, instance);
    if (found instanceof Promise) return found.then(() => this.ask(name, text, options, token, isOnlyCall));
    return found ?? this.#request(name, text, options, clusterId, instance, isOnlyCall);
  }

  async #request(
    name: string,
    text: string,
    options: CallOptions,
    clusterId: string,
    instance: number,
    isOnlyCall: boolean,
  ): Promise<Found | string> {
    const { tracker } = this.router;
    // Without `AT_LEAST`, the read is linearizable. That also lets the client find a cluster that has replaced its own.
    const mayBeLocal = (tracker.id ?? clusterId) === clusterId;
    const all = mayBeLocal ? { ...options, [AT_LEAST]: instance } : options;
    const found = await this.queries.add(name, text, all, isOnlyCall);
    if (found.outcome !== "value") {
      return found.outcome === "refused" && (tracker.id ?? clusterId) !== clusterId ? FOREIGN : found;
    }
    return (tracker.id ?? "") === clusterId && found.nodeInstanceNumber > instance ? found : FOREIGN;
  }
}
