// The state machine of `torture --commands`: a journal that takes idempotency keys, and shows how far it has come.
import { defineMachine } from "@paxos/paxos/machine";
import Journal from "./journal.ts";

const { name, collections, commands, queries } = Journal.definition;

export default defineMachine({
  name,
  idempotencyTtlMs: 86_400_000,
  collections,
  commands,
  queries: {
    ...queries,
    newest: ({ lines }, limit: number) => lines.scan({ reverse: true, limit }),
  },
});
