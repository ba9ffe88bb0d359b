// A scripted node backed by the real `Values`, for client calls that make several requests.
import type { ClientRequest, ClientResult } from "../../src/node/protocol/requests.ts";
import type { Command } from "../../src/node/state/state_machine.ts";
import { Values } from "../../src/node/state/values.ts";
import { type Script, withSessions } from "./virtual.ts";

export class FakeStore {
  readonly values: Values = new Values();
  readonly answer: Script = withSessions((request) => this.#answer(request));
  /** The command applied in each instance; `null` if it was rejected. */
  readonly #applied: (Command | null)[] = [];
  readonly #results = new Map<string, ClientResult>();

  apply(command: Command): ClientResult {
    const instanceNumber = this.#applied.length;
    const { applied, result = null } = this.values.apply(command, instanceNumber);
    this.#applied.push(applied ? command : null);
    return { result: "proposed", outcome: applied ? "chosen" : "not_chosen", instanceNumber, text: result };
  }

  #answer(request: ClientRequest): ClientResult | null {
    const next = this.#applied.length;
    if (request.operation === "propose") {
      const tag = request.update.session.join();
      if (!this.#results.has(tag)) this.#results.set(tag, this.apply(request.update));
      return this.#results.get(tag)!;
    }
    if (request.operation === "get") {
      const { key = "" } = request;
      const value = this.values.read(key);
      const instanceNumber = this.values.decidedBy(key);
      return { result: "value", value, instanceNumber, nodeInstanceNumber: next, read: "linearizable" };
    }
    // It looks like a release without transactions.
    if (request.operation === "status") {
      return {
        ...{ result: "status", nodeInstanceNumber: next, value: null, promisedId: null, acceptedId: null },
        ...{ master: null, leaseRemainingMs: null, leaseWaitMs: 0, mode: "plain", pid: 1, uptimeMs: 1, votes: true },
        ...{ members: [], peers: [], troubles: [] },
      };
    }
    if (request.operation !== "watch") return null;
    const from = request.from ?? next;
    const updates = this.#applied.flatMap((command, number): [number, string | null][] =>
      number >= from && command !== null && command.key === request.key ? [[number, command.value]] : []
    );
    return updates.length === 0 ? null : { result: "updates", from, next, updates };
  }
}
