// Binds the calls of a proxy to the version of the machine for which they were written.
import type { LocalNode } from "../api/local_node.ts";
import { type CallChanges, unchangedSince } from "../../machine/migrations/call_changes.ts";
import type { CallTable } from "../../node/machine/replicated/program.ts";
import { bind, refusesBindings } from "../../node/state/calls.ts";

/** How long a cluster that may have members of 0.7 is not asked again. */
const RECHECK_MS = 5000;
const UNBOUND = "paxos: calls run unbound until all nodes have release 0.8, so deploy no version that changes one";

/** Finds out whether the cluster takes bound calls. */
export class BindingSupport {
  #known: boolean | Promise<boolean> = false;
  #askAtMs = -Infinity;
  #hasWarned = false;

  /** `askProtocol` returns the cluster's protocol version, or `undefined` if no node tells. */
  constructor(readonly local: LocalNode | undefined, private readonly askProtocol: () => Promise<number | undefined>) {}

  get isSupported(): boolean | Promise<boolean> {
    if (this.local?.protocolVersion !== undefined) return this.#judge(this.local.protocolVersion());
    if (performance.now() < this.#askAtMs) return this.#known;
    this.#askAtMs = Infinity;
    return this.#known = this.askProtocol().catch(() => undefined).then((version = 1) => {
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

export class CallBinder {
  /** `undefined` unless the proxy has the definition of a machine with `migrations`. */
  readonly #version: number | undefined;
  readonly #calls: CallChanges;

  constructor(definition: object | undefined, private readonly support: BindingSupport | undefined) {
    const { name, version = 1, migrations, calls = {} } = Object(definition);
    this.#version = migrations === undefined ? undefined : version;
    this.#calls = calls;
    if ((this.#version ?? 1) === 1 || calls[version] !== undefined) return;
    throw new TypeError(
      `${name} does not say which calls version ${version} has changed: ` +
        `list them in calls: { ${version}: { NAME: { argument, answer } } }, or write calls: { ${version}: {} } if there are none`,
    );
  }

  bind(
    table: CallTable,
    name: string,
    call: string,
    version: number | undefined = this.#version,
  ): string | Promise<string> {
    // Built-in calls have no versions.
    if (String(name).startsWith(".")) return call;
    if (version === undefined) {
      this.support?.local?.noteUnbound?.(table, name);
      return call;
    }
    const bound = bind(call, { since: unchangedSince(this.#calls, table, name, version), version });
    const choose = (isSupported: boolean): string => isSupported ? bound : call;
    const isSupported = this.support?.isSupported ?? true;
    return typeof isSupported === "boolean" ? choose(isSupported) : isSupported.then(choose);
  }
}
