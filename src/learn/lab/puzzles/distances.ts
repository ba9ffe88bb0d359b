import { type Graph, isWon, type Position } from "./graph.ts";

interface Node {
  readonly position: Position;
  readonly next: (readonly [code: string, key: string])[];
  readonly previous: string[];
}

/** Computes each position's distance to a disagreement. The search is incremental, so the page stays responsive. */
export class Distances {
  #nodes = new Map<string, Node>();
  #waiting: Node[] = [];
  #distances: Map<string, number> | null = null;

  /** Searches everything that can follow the first position. */
  constructor(readonly graph: Graph, first: Position) {
    this.#add(first);
  }

  get size(): number {
    return this.#nodes.size;
  }

  get isComplete(): boolean {
    return this.#distances !== null;
  }

  /** Explores up to `limit` positions. Returns whether the search is complete. */
  search(limit: number = Infinity): boolean {
    for (let count = 0; count < limit && this.#waiting.length > 0; count++) this.#explore(this.#waiting.pop()!);
    if (this.#waiting.length === 0) this.#distances ??= this.#measure();
    return this.isComplete;
  }

  /** Returns the fewest moves from here; `null` if it is no longer possible. The search must be complete. */
  from({ key }: Position): number | null {
    return this.#distances!.get(key) ?? null;
  }

  /** Returns a best next move; `null` if there is none. The search must be complete. */
  bestMove(position: Position): string | null {
    const distance = this.from(position);
    const { next } = this.#nodes.get(position.key)!;
    return next.find(([, key]) => distance !== null && this.#distances!.get(key) === distance - 1)?.[0] ?? null;
  }

  #add(position: Position): Node {
    let node = this.#nodes.get(position.key);
    if (node === undefined) {
      node = { position, next: [], previous: [] };
      this.#nodes.set(position.key, node);
      this.#waiting.push(node);
    }
    return node;
  }

  #explore({ position, next }: Node): void {
    if (isWon(position)) return;
    for (const code of this.graph.movesFrom(position)) {
      const after = this.#add(this.graph.after(position, code));
      next.push([code, after.position.key]);
      after.previous.push(position.key);
    }
  }

  /** Breadth-first search backward from the winning positions. */
  #measure(): Map<string, number> {
    let keys = [...this.#nodes.values()].filter(({ position }) => isWon(position)).map(({ position }) => position.key);
    const distances = new Map(keys.map((key) => [key, 0]));
    for (let distance = 1; keys.length > 0; distance++) {
      const previous = new Set(keys.flatMap((key) => this.#nodes.get(key)!.previous));
      keys = [...previous].filter((key) => !distances.has(key));
      for (const key of keys) distances.set(key, distance);
    }
    return distances;
  }
}
