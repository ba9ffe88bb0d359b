// Binds the calls of a proxy to the version of the machine for which they were written. The client loads this module
// with the first bound call.
import type { LocalNode } from "../api/local_node.ts";
import { type CallChanges, unchangedSince } from "../../machine/migrations/call_changes.ts";
import type { CallTable } from "../../node/machine/replicated/program.ts";
import { bind, refusesBindings } from "../../node/state/calls.ts";

/** How long a cluster that may have members of 0.7 is not asked again. */
const RECHECK_MS = 5000;
const UNBOUND = "paxos: calls run unbound until all nodes have release 0.8, so deploy no version that changes one";

/** Tells a client the protocol version of its cluster. */
export interface ProtocolSource {
  readonly local?: LocalNode | undefined;
  /** Returns `undefined` if no node tells. */
  ask(): Promise<number | undefined>;
}

const SUPPORT = new WeakMap<ProtocolSource, BindingSupport>();

/** Finds out whether the cluster takes bound calls. */
class BindingSupport {
  #known: boolean | Promise<boolean> = false;
  #askAtMs = -Infinity;
  #hasWarned = false;

  constructor(private readonly source: ProtocolSource) {}

  get isSupported(): boolean | Promise<boolean> {
    const known = this.source.local?.protocolVersion?.();
    if (known !== undefined) return this.#judge(known);
    if (performance.now() < this.#askAtMs) return this.#known;
    this.#askAtMs = Infinity;
    return this.#known = this.source.ask().catch(() => undefined).then((version = 1) => {
      // In doubt the call is bound, because a refusal loses nothing.
      const isSupported = this.#known = this.#judge(version);
      if (!isSupported || version === 1) this.#askAtMs = performance.now() + RECHECK_MS;
      return isSupported;
    });
  }

  #judge(protocolVersion: number): boolean {
    if (!refusesBindings(protocolVersion)) return true;
    if (!this.#hasWarned) console.warn(UNBOUND);
    this.#hasWarned = true;
    return false;
  }
}

export function bindCall(
  source: ProtocolSource,
  changes: CallChanges,
  { table, name, text, version }: Readonly<{ table: CallTable; name: string; text: string; version: number }>,
): string | Promise<string> {
  if (!SUPPORT.has(source)) SUPPORT.set(source, new BindingSupport(source));
  const { isSupported } = SUPPORT.get(source)!;
  const bound = bind(text, { since: unchangedSince(changes, table, name, version), version });
  const choose = (isSupported: boolean): string => isSupported ? bound : text;
  return typeof isSupported === "boolean" ? choose(isSupported) : isSupported.then(choose);
}
