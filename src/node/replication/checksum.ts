// The checksum that replicas compare. Its result is part of the protocol.
import type { Snapshot } from "../../store/chain_state.ts";

/** Returns the text to hash for a summary, whose digest stands for the keys. */
export function checksumText(summary: Snapshot): string {
  // At the same instance, a node that has applied no entry since its upgrade has a lower `version` than its peers.
  const { members, sessions, version: _version, refusalCodes: _codes, refusalData: _data, ...rest } = summary;
  // The address of a member that was never admitted comes from each node's own configuration.
  const seats = [members.members, members.removed]
    .map((list) => list.map((member) => member.memory === null ? { ...member, address: "" } : member));
  // Leave out the text, code and data of results, so that rewording one does not get a node outvoted.
  const outcomes = sessions.map((session) => typeof session[5] === "string" ? session.slice(0, 5) : session);
  // The order of an object's keys depends on whether the node built or received it.
  return JSON.stringify([outcomes, withSortedKeys([seats, rest])]);
}

function withSortedKeys(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(withSortedKeys);
  const fields = Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1);
  return Object.fromEntries(fields.map(([key, field]) => [key, withSortedKeys(field)]));
}
