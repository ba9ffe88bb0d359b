// A world that does nothing by itself, for tests that make things happen one by one.
import { worldOf } from "../../src/sim/world/cluster.ts";
import type { Clock } from "../../src/sim/world/host.ts";
import type { Subject } from "../../src/sim/subject.ts";
import { World } from "../../src/sim/world/world.ts";
import type { Shortcut, WorldOptions } from "../../src/sim/world/world_options.ts";
import { assert } from "../assert.ts";

/** What a test's world is made with; everything has a default. */
export interface WorldSpec {
  readonly subject?: Subject;
  readonly clocks?: Readonly<Record<string, Clock>>;
  readonly shortcuts?: readonly Shortcut[];
  readonly options?: Partial<WorldOptions>;
}

/** A founded cluster of three nodes, and two clients; only `step` makes anything happen. */
export function quietWorld({ subject = {}, clocks = {}, shortcuts = [], options = {} }: WorldSpec = {}): World {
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

/** The datagrams of a type on their way from one to another, by number. */
export function inFlight(world: World, from: string, to: string, type: string): number[] {
  return [...world.inFlight.values()]
    .filter((one) => one.from === from && one.to === to && one.type === type)
    .map(({ id }) => id);
}

/** Delivers the first such datagram, which must be there. */
export function deliver(world: World, from: string, to: string, type: string): void {
  const [datagram] = inFlight(world, from, to, type);
  assert(datagram !== undefined, `no ${type} is on its way from ${from} to ${to}`);
  world.step({ kind: "deliver", datagram });
}

/** Client 0 asks a node to set a value; the request takes no event. */
export function ask(world: World, node: string, value: string): void {
  world.step({ kind: "call", client: 0, node, operation: { type: "write", value } });
}
