// Node.js runs only two lookups at a time, and one that the name server ignores takes ten seconds or more. Nodes and
// clients keep looking up the names of silent members, which would leave no turn for the application.
import { startTimeout } from "./steady_timers.ts";

/** How long a lookup may wait for its turn before the last result stands in for it. */
const PATIENCE_MS = 50;

type Addresses = readonly string[];

/** Repeats lookups one at a time. The first of each name starts at once, because calls may be waiting for it. */
export class HostLookups {
  /** The last result for each host; `null` after a failure. */
  readonly #known = new Map<string, Addresses | null>();
  readonly #pending = new Map<string, Promise<Addresses>>();

  constructor(private readonly lookUp: (host: string) => Promise<Addresses>) {}

  find(host: string): Promise<Addresses> {
    const known = this.#known.get(host);
    const mustWait = this.#pending.size > 0;
    const found = this.#pending.get(host) ?? this.#start(host, known === undefined ? [] : [...this.#pending.values()]);
    if (!known || !mustWait) return found;
    return new Promise((resolve, reject) => {
      found.then(resolve, reject).then(startTimeout(PATIENCE_MS, () => resolve(known)));
    });
  }

  #start(host: string, earlier: readonly Promise<Addresses>[]): Promise<Addresses> {
    const found = Promise.allSettled(earlier).then(() => this.lookUp(host));
    const record = (addresses: Addresses | null): void => {
      this.#known.set(host, addresses);
      this.#pending.delete(host);
    };
    this.#pending.set(host, found);
    found.then(record, () => record(null));
    return found;
  }
}
