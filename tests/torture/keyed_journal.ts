// The state machine of `torture --commands`: a journal that keeps idempotency keys for a day, and shows how far it has
// come.
import { machine } from "@paxos/paxos/machine";
import { collections, commands, queries } from "./journal.ts";

export default machine({
  name: "journal",
  idempotencyTtlMs: 86_400_000,
  collections,
  commands,
  queries: {
    ...queries,
    newest: ({ lines }, limit: number) => lines.scan({ reverse: true, limit }),
  },
});
