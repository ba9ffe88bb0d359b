// Lines up the chains of all nodes, instance by instance.
import type { Decided, Moment, NodeView } from "./moment.ts";

/** What a node has of an instance. `missing` means that another node has learned it. */
export interface Cell {
  readonly state: "learned" | "skipped" | "accepted" | "missing" | "open";
  /** The value, or else what the instance was about. If only part of a column is missing, that part. */
  readonly text: string;
  readonly drink: string | null;
}

interface Chains {
  /** Such as "@2", or "@3–9" for several renewals of a lease. */
  readonly headings: readonly string[];
  readonly rows: readonly { readonly name: string; readonly cells: readonly Cell[]; readonly status: string }[];
}

type Column = Pick<Decided, "drink" | "lease"> & { readonly first: number; readonly last: number };

/** The number of columns that fit on a phone's screen. */
const COLUMNS = 5;

/** Returns the latest instances and the next ones, as each node knows them. */
export function chainsOf({ nodes, decided }: Moment): Chains {
  const front = Math.max(0, ...[...nodes.values()].map(({ reached }) => reached ?? 0));
  // Include what the nodes have learned. If a rule is missing, a node can learn a value that no majority has chosen.
  const claimed = [...nodes.values()].flatMap(({ known }) => known.slice(-COLUMNS))
    .map(({ instanceNumber, value }) => ({ instanceNumber, drink: value, lease: null }));
  const columns = latestColumns([...decided, ...claimed]);
  const latest = columns.at(-1)?.last ?? -1;
  for (let next = Math.max(front, latest + 1); columns.length < COLUMNS; next++) {
    columns.push({ first: next, last: next, drink: null, lease: null });
  }
  const statusOf = ({ reached }: NodeView) => {
    if (reached === null) return "unknown";
    return reached < front ? `${front - reached} behind` : "";
  };
  return {
    headings: columns.map(({ first, last }) => formatRange(first, last)),
    rows: [...nodes.values()].map((node) => ({
      name: node.name,
      cells: columns.map((column) => cellOf(node, column, front)),
      status: statusOf(node),
    })),
  };
}

/** Returns a text such as "@2" or "@3–9". */
export function formatRange(first: number, last: number): string {
  return first === last ? `@${first}` : `@${first}–${last}`;
}

/**
 * Returns columns for the latest decisions, leaving one free for the open instance. Renewals of a lease share a column,
 * or they would soon push out every value.
 */
function latestColumns(decided: readonly Pick<Decided, "instanceNumber" | "drink" | "lease">[]): Column[] {
  const columns: Column[] = [];
  for (const { instanceNumber, drink, lease } of decided.toSorted((a, b) => b.instanceNumber - a.instanceNumber)) {
    if (instanceNumber === columns[0]?.first) continue;
    if (lease !== null && lease === columns[0]?.lease) columns[0] = { ...columns[0], first: instanceNumber };
    else if (columns.length === COLUMNS - 1) break;
    else columns.unshift({ first: instanceNumber, last: instanceNumber, drink, lease });
  }
  return columns;
}

function cellOf({ reached, known, drink: held, isDown, was, disk }: NodeView, column: Column, front: number): Cell {
  if (reached !== null && reached > column.first) {
    const lastLearned = Math.min(column.last, front - 1);
    if (reached <= lastLearned) return { state: "missing", text: formatRange(reached, lastLearned), drink: null };
    // If a rule is missing, the node may have learned something else than the others.
    const own = known.findLast(({ instanceNumber }) => instanceNumber === column.first);
    if (own?.value === null) return { state: "skipped", text: "skipped", drink: null };
    const drink = own?.value ?? column.drink;
    return { state: "learned", text: drink ?? column.lease ?? "other", drink };
  }
  // For a node that is down, show its vote only if that is on its disk.
  const vote = isDown ? (disk.vote === was ? was : null) : held?.chosenBy === null ? held.value : null;
  if (reached === column.first && vote !== null) return { state: "accepted", text: vote, drink: vote };
  return { state: reached !== null && column.first < front ? "missing" : "open", text: "", drink: null };
}
