// A planted bug that the torture test must detect: a node's own client gets answers before the node has reached
// a query's token.
import { TokenReads } from "../../src/client/batching/token_reads.ts";

const { ask } = TokenReads.prototype;

TokenReads.prototype.ask = function (name, text, options, token, isOnlyCall) {
  return ask.call(this, name, text, options, String(token).replace(/\d+$/, "0"), isOnlyCall);
};

export { default } from "./keyed_journal.ts";
