import type { Router } from "../../src/client/routing/router.ts";
import type { Question } from "../../src/client/transport/exchange.ts";
import type { ClientResponse } from "../../src/protocol/requests.ts";
import type { ValueResult } from "../../src/protocol/responses.ts";

/** Reports each later response that a call of the client gets from any node. */
export function observeResponses(
  { exchange }: Router,
  report: (question: Question, response: ClientResponse) => void,
): void {
  const start = exchange.start.bind(exchange);
  const observed = new WeakSet<object>();
  exchange.start = (node, question, caller) => {
    const answered = caller.answered.bind(caller);
    if (!observed.has(caller)) {
      caller.answered = (node, response) => {
        if (response !== null) report(question, response);
        answered(node, response);
      };
    }
    observed.add(caller);
    start(node, question, caller);
  };
}

/** Reports each later answer that the client's own node gives to a batch of queries without a request. */
export function observeDirectReads({ tracker }: Router, report: (response: ValueResult) => void): void {
  const accepts = tracker.accepts.bind(tracker);
  tracker.accepts = (response) => {
    // Only the IDs of direct reads have a space.
    if (response.result === "value" && response.requestId.includes(" ")) report(response);
    return accepts(response);
  };
}
