// Describes leases for people.
import type { KeyLease, KeyLeaseDetails } from "../../client/client.ts";
import { counted } from "../../system/platform/counted.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { keyField } from "../shared/listing.ts";

export type Lease = KeyLease & KeyLeaseDetails;

const UNITS = [["d", 86_400], ["h", 3600], ["m", 60], ["s", 1]] as const;

/** Example: `ID  about 25s of 30s left  "web"  2 keys: web/1, web/2`. */
export function leaseLine(lease: Lease, isTerminal: boolean): string {
  const { id, name, keyCount = 0, keys = [] } = lease;
  const names = [...keys.map((key) => keyField(key, isTerminal)), ...keys.length < keyCount ? ["..."] : []].join(", ");
  const keysText = keyCount === 0 ? "no keys" : `${counted(keyCount, "key")}: ${names}`;
  return [id, lifetimeText(lease), ...name ? [escapeForTerminal(JSON.stringify(name))] : [], keysText].join("  ");
}

export function leaseLines(lease: Lease, isTerminal: boolean): string[] {
  const { id, name, note, behavior, lockDelayMs, endsWhenEmpty, keys = [] } = lease;
  const delay = lockDelayMs ? `, with a lock delay of ${timeText(lockDelayMs)}` : "";
  return [
    `lease: ${id}`,
    ...name ? [`name: ${escapeForTerminal(name)}`] : [],
    ...note ? [`note: ${escapeForTerminal(note)}`] : [],
    `time: ${lifetimeText(lease)}${endsWhenEmpty ? "; it also ends with its last key" : ""}`,
    `at its end: ${behavior === "release" ? "releases" : "deletes"} its keys${delay}`,
    `keys: ${keys.length}`,
    ...keys.map((key) => `  ${keyField(key, isTerminal)}`),
  ];
}

function lifetimeText({ ttlMs, remainingMs }: Lease): string {
  if (ttlMs === undefined) return "no TTL";
  if (remainingMs === undefined) return `TTL ${timeText(ttlMs)}`;
  // More digits would claim a precision that the estimate lacks.
  const stepMs = remainingMs < 1000 ? 100 : 1000;
  return `about ${timeText(remainingMs - remainingMs % stepMs)} of ${timeText(ttlMs)} left`;
}

/** Examples: `0.5s`, `1m30s`, `2d5m`. */
function timeText(ms: number): string {
  const parts = UNITS.map(([unit, seconds]) => {
    const count = seconds === 1 ? ms / 1000 : Math.floor(ms / 1000 / seconds);
    ms %= 1000 * seconds;
    return count === 0 ? "" : count + unit;
  });
  return parts.join("") || "0s";
}
