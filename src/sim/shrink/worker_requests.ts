import type { ClientRequest, ClientResponse } from "../../protocol/requests.ts";
import type { Checker, Running } from "../checkers/checker.ts";
import { claimsIn, isOfWorker } from "../storms/action_workers.ts";
import { getOrInsert } from "../world/get_or_insert.ts";

/**
 * Gives the recorded requests of workers and of `BatchWorkload` the claims, sessions and tokens of a replay, which any
 * removed event may change.
 */
export class WorkerRequests implements Checker {
  #newestInstance = 0;
  readonly #claims = new Map<string, string>();
  readonly #adapted = new Map<string, ClientRequest>();

  moment(hosts: Iterable<Running>): null {
    for (const { node } of hosts) this.#newestInstance = Math.max(this.#newestInstance, node?.instanceNumber ?? 0);
    return null;
  }

  answered(response: ClientResponse): null {
    for (const { label, claim } of claimsIn(response) ?? []) this.#claims.set(label, claim);
    return null;
  }

  adapt(request: ClientRequest): ClientRequest {
    if (request.operation === "get" && request.atLeast !== undefined) {
      return { ...request, atLeast: Math.min(request.atLeast, Math.max(this.#newestInstance - 1, 0)) };
    }
    if (request.operation !== "propose" || !(isOfWorker(request) || request.update.batch)) return request;
    const { requestId, update: { value, session: [openedAt, ...rest] } } = request;
    const claims = (requestId.split("/")[1] ?? "").split(",").map((label) => this.#claims.get(label) ?? "none");
    let used = 0;
    const update = {
      ...request.update,
      value: value!.replace(/(?<="claims?":\[?")[^"]*/g, (text) => claims[used++] ?? text)
        .replace(/(?<=^\["\.timers\.cancel",\{"id":")[^"]*/, claims[0]!.split(".")[0]!),
      session: [Math.min(openedAt, this.#newestInstance || openedAt), ...rest] as const,
    };
    return getOrInsert(this.#adapted, requestId, () => ({ ...request, update }));
  }
}
