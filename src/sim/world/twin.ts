// A second host under a node's name: a copy of its disk, or a node left from an earlier cluster.
import { decodeState, type NodeState } from "../../node/node_state.ts";
import type { Announcement, Input, Outside } from "../../node/ports.ts";
import { bootstrappedStates } from "./bootstrap.ts";
import type { WorldEvent } from "./events.ts";
import { Host } from "./host.ts";

/** The ID of the earlier cluster. The checkers follow only the live one. */
export const EARLIER_CLUSTER = "earlier";

/**
 * Runs beside the host of the same name, and receives its messages. Its saves are immediate, and it has no faults of
 * its own.
 */
export class Twin {
  /** The twin's own host, at another address. */
  readonly host: Host;

  /**
   * `outside` performs the effects of the original host. `announce` receives the twin's announcements, such as its
   * decisions.
   */
  constructor(
    readonly event: Extract<WorldEvent, { kind: "clone" | "stray" }>,
    original: Host,
    outside: Outside,
    announce: (event: Announcement) => void,
  ) {
    const { options, founders, joins: join, owner } = original;
    const initial = event.kind === "clone"
      ? decodeState(original.copyOfDisk!, owner)
      : earlierState(original, event.instanceNumber, event.recoveredAt);
    const address = (event.kind === "stray" && event.recoveredAt) || `${options.name} twin`;
    const saving = () => this.host.completeWrite();
    const saved = event.kind === "clone" && options.saved ? options.saved : () => {};
    // Hosts have consecutive seeds. With a neighbour's seed, the twin would draw the same session IDs.
    const seed = options.seed + 2 ** 40;
    const own = { founders, join, initial, saving, saved, address, seed };
    this.host = new Host({ ...options, ...own, recalls: event.kind === "clone" }, {
      ...outside,
      send: (to, message) => this.#reaches(to) && outside.send(to, message),
      setTimer: (name, delayMs, fire) => outside.setTimer(`twin ${name}`, delayMs, fire),
      cancelTimer: (name) => outside.cancelTimer(`twin ${name}`),
      announce,
    });
  }

  /** Returns whether the original is cut off from this peer or client. */
  displaces(address: string): boolean {
    return this.event.kind === "clone" && this.event.alone.includes(address);
  }

  /** Delivers inputs that are addressed to the shared name. */
  push(from: string, inputs: Input[]): void {
    if (inputs[0]?.kind === "request" ? this.displaces(from) : this.#reaches(from)) this.host.push(...inputs);
  }

  #reaches(name: string): boolean {
    return this.event.kind === "stray" || this.event.alone.includes(name) || this.event.shared.includes(name);
  }
}

/**
 * Returns the state of a node that was cut off in the middle of a proposal, which it will try to finish. With
 * `recoveredAt`, it is the only member, has that address, and names the original's cluster as its predecessor.
 */
function earlierState(
  { name, founders, options, node }: Host,
  instanceNumber: number,
  recoveredAt?: string,
): NodeState {
  const names = recoveredAt ? [name] : [...new Set([...founders.keys(), name])];
  const state = bootstrappedStates(names, options.createMachine).get(name)!;
  const members = state.snapshot.members.members.map((member) => ({
    ...member,
    memory: `earlier ${member.name}`,
    ...(member.name === name && { address: recoveredAt ?? `${name} twin` }),
  }));
  const id = { number: 1000, node: name };
  return {
    ...state,
    memory: `earlier ${name}`,
    instanceNumber,
    snapshot: { ...state.snapshot, members: { members, removed: [] }, clusterId: EARLIER_CLUSTER },
    ...(recoveredAt && { predecessors: [[node!.state.clusterId!, instanceNumber]] }),
    acceptor: { promisedId: id, acceptedId: id, acceptedValue: {} },
  };
}
