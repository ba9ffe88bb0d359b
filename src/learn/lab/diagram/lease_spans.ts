// Finds where the lease begins, is renewed and ends for each node.
import { masters } from "../model/actions.ts";
import { formatRange } from "../model/chains.ts";
import type { Moment } from "../model/moment.ts";
import type { ChartEvent } from "./chart.ts";

/** Clocks are compared with this tolerance, for rounding errors. */
const TOLERANCE_MS = 0.001;

/** Returns the holder of the lease that binds the node; `null` if there is none. */
export function holderAt({ nodes }: Moment, name: string): string | null {
  return nodes.get(name)?.knownLease?.holder ?? null;
}

/** Returns a row for each lease that has run out between two moments. No event marks that at a paused node. */
export function expiries(before: Moment, moment: Moment): ChartEvent[] {
  return [...before.nodes.values()].flatMap(({ name: node, knownLease }): ChartEvent[] => {
    if (knownLease === null || holderAt(moment, node) === knownLease.holder) return [];
    const atMs = before.atMs + knownLease.leftMs;
    const note = `lease ${knownLease.holder} ends`;
    if (atMs > moment.atMs + TOLERANCE_MS) return [];
    return [{ id: null, atMs, node, kind: "step", note, lease: null, description: `${node}: ${note}` }];
  }).sort((a, b) => a.atMs - b.atMs);
}

/** Returns one row for all renewals between two moments that no election separates, or none if there were none. */
export function renewalsBetween(before: Moment, moment: Moment): ChartEvent[] {
  const renewed = moment.decided.slice(before.decided.length).filter(({ lease }) => lease !== null);
  const node = masters(before)[0] ?? masters(moment)[0];
  if (renewed.length === 0 || node === undefined) return [];
  const note = `renews lease ${formatRange(renewed[0]!.instanceNumber, renewed.at(-1)!.instanceNumber)}`;
  return [{ id: null, atMs: moment.atMs, node, kind: "step", note, description: `${node}: ${note}` }];
}
