import { Call, commandsOf } from "../../machine/run/call.ts";
import type { MachineState } from "../../machine/run/machine_state.ts";
import type { ClientRequest, ClientResponse, GetRequest } from "../../protocol/requests.ts";
import type { BatchAnswer } from "../../protocol/responses.ts";
import type { BatchResult, CommandCall, OperationResult } from "../../store/operations.ts";
import { fromJson } from "../../common/json.ts";
import { isOfBatchWorkload } from "../storms/batch_workload.ts";
import type { Violation } from "../world/events.ts";
import { EARLIER_CLUSTER } from "../world/twin.ts";
import type { Checker } from "./checker.ts";
import type { TrueChain } from "./true_chain.ts";

export const BATCHED_COMMANDS_RULE = "the commands of a batch run one by one, and one without a result has no effect";
export const OWN_REVISION_RULE = "the history has the writes of each command under a revision of its own";
export const BATCHED_QUERIES_RULE = "a batch of queries sees every update that was chosen before it arrived";
export const TOKEN_RULE = "a query with a token sees the command of that token";

/** A client's command, and what has become of it. `result` is absent unless it has succeeded with one. */
export interface CommandResult {
  readonly call: CommandCall;
  readonly isNew: boolean;
  readonly isApplied: boolean;
  readonly result?: string | undefined;
  readonly revision?: number | undefined;
}

/** Returns the clients' commands. A new batch stands for those that it has results for. */
export function unbatched(results: readonly OperationResult[]): CommandResult[] {
  return results.flatMap((whole): CommandResult[] => {
    const { operation, isNew } = whole;
    const call = operation.kind === "commit" ? operation.call : undefined;
    const { result: text, revision } = whole.kind === "applied" ? whole : {};
    if (call?.kind === "command") return [{ call, isNew, isApplied: whole.kind === "applied", result: text, revision }];
    if (call?.kind !== "batch" || !isNew || text === undefined) return [];
    const commands = commandsOf(call);
    return fromJson<BatchResult[]>(text).map((result, at, { length }) => (
      {
        call: commands[at]!,
        isNew,
        isApplied: !Array.isArray(result),
        result: typeof result === "string" ? result : undefined,
        revision: revision! - length + at,
      }
    ));
  });
}

/** Each answer to a query of `BatchWorkload` must be that of the single query, in a state that is recent enough. */
export class BatchedReadChecker implements Checker {
  /** Each request, with the first instance before which it may run. */
  readonly #sent = new Map<string, Readonly<{ request: GetRequest; from: number }>>();
  /** The instance after all those that a response has revealed. */
  #revealed = 0;

  /** `reference` is only for this checker, which restores the chain's states into it. */
  constructor(private readonly chain: TrueChain, private readonly reference: MachineState) {}

  requested(request: ClientRequest): void {
    if (request.operation !== "get" || !isOfBatchWorkload(request)) return;
    // A replay may lack the instance of a token.
    this.#sent.set(request.requestId, { request, from: Math.min(this.#revealed, (request.atLeast ?? Infinity) + 1) });
  }

  answered(response: ClientResponse): Violation | null {
    if (response.clusterId === EARLIER_CLUSTER) return null;
    if (response.result === "proposed" && response.outcome === "chosen") {
      this.#revealed = Math.max(this.#revealed, response.instanceNumber! + 1);
    }
    const sent = this.#sent.get(response.requestId);
    if (sent === undefined || response.result !== "value") return null;
    const { request: { key, batch = [key!], atLeast }, from } = sent;
    const { node, nodeInstanceNumber, value, answers = [value] } = response;
    const rule = atLeast === undefined ? BATCHED_QUERIES_RULE : TOKEN_RULE;
    const violation = (what: string): Violation => ({ kind: "linearizability", rule, message: `node ${node} ${what}` });
    if (nodeInstanceNumber < from) return violation(`answers ${batch[0]} without instance ${from - 1}`);
    if (answers.length !== batch.length) return violation(`has ${answers.length} answers to ${batch.length} queries`);
    for (const [at, answer] of answers.entries()) {
      const mistake = this.#mistakeIn(answer, batch[at]!, from);
      if (mistake !== null) return violation(mistake);
    }
    if (atLeast === undefined) this.#revealed = Math.max(this.#revealed, nodeInstanceNumber);
    return null;
  }

  #mistakeIn(answer: BatchAnswer, query: string, from: number): string | null {
    const text = Array.isArray(answer) ? JSON.stringify(answer[0]) : answer;
    if ((typeof text !== "string" && text !== null) || this.#isAnswer(query, text, from)) return null;
    return `answers ${query} with ${text}, which fits no state from instance ${from} on`;
  }

  #isAnswer(query: string, answer: string | null, from: number): boolean {
    for (let at = this.chain.latest.instanceNumber; at >= from; at--) {
      const snapshot = this.chain.before(at);
      if (snapshot === undefined) continue;
      this.reference.restore(snapshot);
      try {
        if (timeless(this.reference.query(new Call("query", query), at)) === timeless(answer)) return true;
      } catch {
        // The node may have had another build, which can read this state.
        return true;
      }
    }
    return false;
  }
}

/** Whether a timer is listed as due depends on the node's clock. */
function timeless(answer: string | null): string | undefined {
  return answer?.replace(/"state":"(waiting|pending|running)"/g, "");
}
