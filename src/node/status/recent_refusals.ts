// Remembers which requests a node has refused for lack of a resource. Reporting only current usage would miss a brief
// shortage.
import { setBounded } from "../../common/bounded_map.ts";
import type { FindingCode, FindingReport } from "../../protocol/diagnostic.ts";

/** Longer than the usual interval between two scrapes of the metrics. */
const RETENTION_MS = 60_000;
/** Maximum number of reported refusals. The status must fit in a datagram. */
const MAX_REPORTS = 16;

export interface Refusal extends FindingReport<FindingCode> {
  /** Returns whether the shortage has ended, which removes the report before `RETENTION_MS`. */
  readonly isOver?: () => boolean;
}

export class RecentRefusals {
  readonly #latest = new Map<string, readonly [refusal: Refusal, atMs: number]>();

  constructor(private readonly now: () => number) {}

  add(refusal: Refusal): void {
    setBounded(this.#latest, `${refusal.code} ${refusal.token}`, [refusal, this.now()], MAX_REPORTS);
  }

  list(): FindingReport[] {
    for (const [key, [{ isOver }, atMs]] of this.#latest) {
      if (this.now() - atMs > RETENTION_MS || isOver?.()) this.#latest.delete(key);
    }
    return [...this.#latest.values()].map(([{ isOver: _, ...report }]) => report);
  }
}

const EXHAUSTIBLE = {
  sessions: ["client sessions", "find the program that opens a client for each write, and let it reuse one"],
  queue: ["capacity for waiting updates", "find out who writes so much, or what slows the disks and links"],
  reads: ["capacity for waiting reads", "find out who reads so much, or spread the clients over more nodes"],
  watchers: ["capacity for watchers", "look for a program that leaks watches, or spread the clients over more nodes"],
  results: ["memory for the long results of commands", "let commands return less, or reuse clients"],
  tcp_connections: ["open files for TCP connections", "look for a leak of clients, or raise the open-file limit"],
} as const;

interface RefusingNode {
  readonly name: string;
  readonly execution: { readonly refusals: RecentRefusals };
}

/** Records that a node has refused a request because one of its own tables is full. */
export function recordExhausted(node: RefusingNode, resource: keyof typeof EXHAUSTIBLE): void {
  const [what, next] = EXHAUSTIBLE[resource];
  node.execution.refusals.add({ code: `out_of_${resource}`, text: `node ${node.name} has run out of ${what}`, next });
}
