// A planted bug that the torture test must detect: a node's own client gets answers before the node has reached
// a query's token.
import { CallSender } from "../../src/client/calls/call_sender.ts";

const { query } = CallSender.prototype;

CallSender.prototype.query = function (name, text, options, token) {
  return query.call(
    this,
    name,
    text,
    options,
    typeof token === "string" ? token.replace(/\d+$/, "0") : token,
  );
};

export { default } from "./keyed_journal.ts";
