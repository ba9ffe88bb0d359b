// A planted bug that the torture test must detect: only a node's first batch of queries waits for a read barrier.
import { Execution } from "../../src/node/execution/execution.ts";

const { receive } = Execution.prototype;
let hasBarrier = false;

Execution.prototype.receive = function (address, request) {
  const needsBarrier = request.operation === "get" && request.batch !== undefined && request.atLeast === undefined;
  receive.call(this, address, needsBarrier && hasBarrier ? { ...request, local: true } : request);
  hasBarrier ||= needsBarrier;
};

export { default } from "./keyed_journal.ts";
