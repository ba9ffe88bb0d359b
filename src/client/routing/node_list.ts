import { AddressBook } from "../../system/net/address_book.ts";
import { type NodeAddress, writeAddress } from "../../system/net/addresses.ts";
import { unknownNode } from "../../system/config/unknown_node.ts";

export class NodeList {
  readonly book: AddressBook = new AddressBook((name) => new Set(this.#addresses.get(name)));
  /** The node that answered last. It is asked first. */
  preferred: string;
  /** The addresses of each node: from the configuration, and from the last node that reported it. */
  #addresses: Map<string, readonly string[]>;
  /** The last result of `candidates`. */
  #order: readonly string[] = [];

  constructor(configured: Readonly<Record<string, NodeAddress>>) {
    this.#addresses = new Map(Object.entries(configured).map(([name, address]) => [name, [writeAddress(address)]]));
    this.preferred = this.names[0] ?? "";
  }

  get names(): readonly string[] {
    return [...this.#addresses.keys()];
  }

  has(name: string): boolean {
    return this.#addresses.has(name);
  }

  /** Updates the configured addresses. A leftover node may still answer at an old one, so that is forgotten. */
  configure(configured: Readonly<Record<string, NodeAddress>>): void {
    for (const [name, address] of Object.entries(configured)) {
      if (this.#addresses.get(name)?.[0] === writeAddress(address)) continue;
      this.#addresses.set(name, [writeAddress(address)]);
      this.book.forget(name);
    }
  }

  /** Replaces some names with others, for a client that needs no addresses. */
  replace(old: readonly string[], names: readonly string[]): void {
    this.#order = [];
    for (const name of old) this.#addresses.delete(name);
    for (const name of names) if (!this.has(name)) this.#addresses.set(name, []);
  }

  /** Adds an address that another node has reported. */
  learn(name: string, address: string): void {
    const [first = address] = this.#addresses.get(name) ?? [];
    if (address !== "") this.#addresses.set(name, [first, address]);
  }

  /** Returns the nodes to ask, in order: only the given one, or all. Throws a `ConfigurationError` if it is unknown. */
  candidates(name?: string): readonly string[] {
    if (name !== undefined) {
      if (this.has(name)) return [name];
      throw unknownNode(name, this.names, "");
    }
    if (this.#order[0] === this.preferred && this.#order.length === this.#addresses.size) return this.#order;
    const { names } = this;
    const first = Math.max(names.indexOf(this.preferred), 0);
    return this.#order = [...names.slice(first), ...names.slice(0, first)];
  }
}
