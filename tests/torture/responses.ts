import type { Router } from "../../src/client/routing/router.ts";
import type { Question } from "../../src/client/transport/exchange.ts";
import type { ClientResponse } from "../../src/protocol/requests.ts";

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
