// The checksum that replicas compare. Its result is part of the protocol, so it may change only with a new protocol
// version.
import type { ChainState, Snapshot } from "../../apply/chain_state.ts";
import type { Rules } from "../../state/rules.ts";

/**
 * Returns the state to compare. Under a quota, the digest stands for the keys, also beside a subclass of `Values` that
 * saves them itself.
 */
export function comparedState(state: ChainState): Snapshot {
  const head = state.head();
  const { store } = state;
  if (head.digest !== undefined || head.quota === undefined || store === null) return head;
  const machine = JSON.stringify(head.machine) === JSON.stringify(store.rows.list) ? [] : head.machine;
  return { ...head, machine, ...(head.store && { store: store.save(true)! }), digest: store.contents.digest };
}

/**
 * Returns the text to hash. Under protocol versions 2 and 3 (releases 0.2 and 0.3), peers hash only the state machine.
 */
export function checksumText(
  { machine, members, sessions, refusalCodes: _codes, refusalData: _data, ...rest }: Snapshot,
  { checksumsWholeState }: Rules,
): string {
  if (!checksumsWholeState) return JSON.stringify(machine);
  // The address of a member that was never admitted comes from each node's own configuration.
  const seats = [members.members, members.removed]
    .map((list) => list.map((member) => member.memory === null ? { ...member, address: "" } : member));
  // Leave out the text, code and data of results, so that rewording one does not get a node outvoted.
  const outcomes = sessions.map((session) => typeof session[5] === "string" ? session.slice(0, 5) : session);
  // A state machine can observe the order of its keys. Elsewhere it depends on whether the node built or received a
  // record.
  return JSON.stringify([machine, outcomes, withSortedKeys([seats, rest])]);
}

function withSortedKeys(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(withSortedKeys);
  const fields = Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1);
  return Object.fromEntries(fields.map(([key, field]) => [key, withSortedKeys(field)]));
}
