import type { StatusResult } from "../../node/protocol/requests.ts";

/** A distant peer misses the deadline of a status request, so it also counts if it was heard this recently. */
const HEARD_MS = 3000;

export function hasQuorum({ members, peers, votes }: StatusResult): boolean {
  const heard = peers.filter(({ answers, heardMs }) => answers || (heardMs ?? Infinity) < HEARD_MS);
  return votes && 2 * (heard.length + 1) > members.length;
}
