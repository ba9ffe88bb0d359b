// A world without a scheduler, for tests that apply each event explicitly.
import { worldOf } from "../../../src/sim/world/cluster.ts";
import type { Clock } from "../../../src/sim/world/host.ts";
import type { Subject } from "../../../src/sim/storms/subject.ts";
import { World } from "../../../src/sim/world/world.ts";
import type { Shortcut, WorldOptions } from "../../../src/sim/world/world_options.ts";
import { assert } from "../../assert.ts";

export interface WorldSpec {
  readonly subject?: Subject;
  readonly clocks?: Readonly<Record<string, Clock>>;
  readonly shortcuts?: readonly Shortcut[];
  readonly options?: Partial<WorldOptions>;
}

/** A bootstrapped cluster of three nodes, and two clients; only `step` makes anything happen. */
export function manualWorld({ subject = {}, clocks = {}, shortcuts = [], options = {} }: WorldSpec = {}): World {
  const hosts = ["A", "B", "C"].map((name, seed) => (
    { name, clock: clocks[name] ?? { rate: 1, offsetMs: 0 }, seed, joins: false }
  ));
  const world = new World({
    ...worldOf({ hosts, maxSessions: 512, founded: true }, subject),
    clients: 2,
    checkers: [],
    scheduler: { datagram: () => {}, timer: () => {}, saving: () => {} },
    shortcuts: new Set(shortcuts),
    ...options,
  });
  world.start();
  return world;
}

/** Returns the IDs of the matching datagrams in flight. */
export function inFlight(world: World, from: string, to: string, type: string): number[] {
  return [...world.inFlight.values()]
    .filter((one) => one.from === from && one.to === to && one.type === type)
    .map(({ id }) => id);
}

/** Delivers the first matching datagram, and fails if there is none. */
export function deliver(world: World, from: string, to: string, type: string): void {
  const [datagram] = inFlight(world, from, to, type);
  assert(datagram !== undefined, `no ${type} is on its way from ${from} to ${to}`);
  world.step({ kind: "deliver", datagram });
}

/** Starts a write from client 0 to the node. */
export function ask(world: World, node: string, value: string): void {
  world.step({ kind: "call", client: 0, node, operation: { type: "write", value } });
}
