/** Lighter queries are free: the limit on pending reads bounds them. */
const FREE_WEIGHT = 30_000;
const WEIGHT_PER_MS = 20_000;
const BURST_MS = 100;

/** Limits what queries read, which the size of their answers does not show. Their names share the rate, so none starves another. */
export class QueryBudget {
  /** For each name, when its share will have covered what it has read. */
  readonly #paidAtMs = new Map<string, number>();

  allows(name: string, nowMs: number): boolean {
    return (this.#paidAtMs.get(name) ?? nowMs) <= nowMs + BURST_MS;
  }

  charge(name: string, nowMs: number, weight: number): void {
    if (weight <= FREE_WEIGHT) return;
    const paid = this.#paidAtMs;
    for (const [other, atMs] of paid) if (atMs <= nowMs) paid.delete(other);
    const names = paid.size + Number(!paid.has(name));
    paid.set(name, (paid.get(name) ?? nowMs) + names * weight / WEIGHT_PER_MS);
  }
}
