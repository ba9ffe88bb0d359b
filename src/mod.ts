/**
 * The nodes of `paxos serve` and the simulator, and their parts.
 *
 * A node is a synchronous state machine. An `EffectLoop` runs it: it processes the inputs, saves the state, and only then sends messages.
 * You provide the network, the storage and the clock. This example runs three nodes in one process, without a disk:
 *
 * ```ts
 * import { DEFAULT_SETTINGS, describeEntry, EffectLoop, PlainNode } from "@paxos/paxos";
 *
 * const founders = new Map([["A", "here"], ["B", "here"], ["C", "here"]]);
 * const loops = new Map<string, EffectLoop>();
 * const chosen = Promise.withResolvers<string>();
 * for (const name of founders.keys()) {
 *   const env = { now: () => performance.now(), random: Math.random };
 *   const timers = new Map<string, ReturnType<typeof setTimeout>>();
 *   const node = new PlainNode({ name, founders, env, settings: DEFAULT_SETTINGS });
 *   const store = { save: (_state: unknown, done: (error: Error | null) => void) => done(null) };
 *   const loop = new EffectLoop(node, store, {
 *     send: (to, message) => queueMicrotask(() => loops.get(to)?.push({ kind: "message", from: name, message })),
 *     respond: (_to, response) => response.result === "proposed" && chosen.resolve(`instance ${response.instanceNumber}`),
 *     setTimer(name, delayMs, fire) {
 *       clearTimeout(timers.get(name));
 *       timers.set(name, setTimeout(fire, delayMs));
 *     },
 *     cancelTimer: (name) => clearTimeout(timers.get(name)),
 *     announce: (event) => event.kind === "chosen" && console.log(name, "learns", describeEntry(event.entry)),
 *     stopped: (error) => chosen.reject(error),
 *   });
 *   loops.set(name, loop);
 * }
 * for (const loop of loops.values()) loop.push({ kind: "start" });
 *
 * // The session makes the request safe to send again, to any node: see the client for all of it.
 * const update = { value: "hello", session: [0, "example", 1] } as const;
 * const request = { operation: "propose", requestId: "1", update, timeoutMs: 5000 } as const;
 * loops.get("A")?.push({ kind: "request", from: "client", request });
 * console.log("hello was chosen by", await chosen.promise);
 * for (const loop of loops.values()) loop.stop();
 * ```
 *
 * Your own strategy overrides a hook of the node. `paxos serve A --node FILE.ts` runs such a class, and `paxos sim --node FILE.ts` tests
 * it in storms:
 *
 * ```ts
 * import { type Constructor, MasterLease, ReplicatedValue, Resolution, Synchronization } from "@paxos/paxos";
 *
 * function Announcing<B extends Constructor<ReplicatedValue>>(Base: B): B {
 *   return class Announcing extends Base {
 *     override peerIsAhead(name: string): void {
 *       console.log(`${name} is ahead of ${this.name}`);
 *       super.peerIsAhead(name);
 *     }
 *   };
 * }
 *
 * export default class MyNode extends MasterLease(Resolution(Announcing(Synchronization(ReplicatedValue)))) {}
 * ```
 *
 * By default nodes replicate a few named values. You can use another state machine, such as this extension. Here node A may become master,
 * and node B only follows:
 *
 * ```ts
 * import { type Command, DEFAULT_SETTINGS, FollowingNode, MasterNode, Values } from "@paxos/paxos";
 *
 * class Filled extends Values {
 *   protected override refusal(command: Command): string | null {
 *     return command.value === "" ? "the value is empty" : super.refusal(command);
 *   }
 * }
 *
 * const founders = new Map([["A", "here"], ["B", "there"]]);
 * const env = { now: () => performance.now(), random: Math.random };
 * const createMachine = () => new Filled();
 * const options = { founders, env, settings: DEFAULT_SETTINGS, createMachine };
 * const nodes = [new MasterNode({ ...options, name: "A" }), new FollowingNode({ ...options, name: "B" })];
 * for (const { name, state } of nodes) {
 *   console.log(name, state.sessions.machine.apply({ value: "" }, 0)); // { applied: false, result: "the value is empty" }
 * }
 * ```
 *
 * @module
 */
import { ReplicatedValue } from "./service/replicated_value.ts";
import type { Constructor } from "./strategies/constructor.ts";
import { type Followed, Following } from "./strategies/lease/following.ts";
import { type Leasing, MasterLease } from "./strategies/lease/master_lease.ts";
import { Resolution, type Resolving } from "./strategies/resolution.ts";
import { LeadershipTransfer } from "./strategies/lease/leadership_transfer.ts";
import { Synchronization } from "./strategies/synchronization.ts";

/** The base class of `PlainNode`. It is exported so that the type has a name. */
export const PlainNodeBase: typeof ReplicatedValue & Constructor<Resolving> = Resolution(
  Synchronization(ReplicatedValue),
);

/** A node without leases. Any node can propose, and a read asks a majority. */
export class PlainNode extends PlainNodeBase {}

/** The base class of `FollowingNode`. It is exported so that the type has a name. */
export const FollowingNodeBase: typeof PlainNode & Constructor<Followed> = Following(PlainNode);

/** A node that never becomes master, and works beside nodes that do. */
export class FollowingNode extends FollowingNodeBase {}

/** The base class of `MasterNode`. It is exported so that the type has a name. */
export const MasterNodeBase: typeof PlainNode & Constructor<Leasing> = LeadershipTransfer(MasterLease(PlainNode));

/** A node with leases. Only the master proposes updates, in one round trip. It also answers reads alone. */
export class MasterNode extends MasterNodeBase {}

export { MasterLease, ReplicatedValue, Resolution, Synchronization };
export { EffectLoop } from "./node/effect_loop.ts";
export { describeEntry } from "./node/entry.ts";
export { DEFAULT_SETTINGS } from "./node/ports.ts";
export { Values } from "./node/state/values.ts";

/** @deprecated Use `Hooks`. */
export type { Hooks as Moments } from "./node/hooks.ts";

// All types that the classes above use.
export type * from "./paxos/core.ts";
export type * from "./node/chain.ts";
export type * from "./node/state/chain_state.ts";
export type * from "./node/state/cluster_time.ts";
export type { IdleSessions, ProposingNode } from "./node/state/idle_sessions.ts";
export type * from "./node/decisions.ts";
export type * from "./node/effect_loop.ts";
export type * from "./node/entry.ts";
export type * from "./node/membership/bootstrap.ts";
export type * from "./node/hooks.ts";
export type * from "./node/peers/heartbeats.ts";
export type * from "./node/lease_guard.ts";
export type * from "./node/versions/machine_versions.ts";
export type * from "./node/membership/members.ts";
export type * from "./node/messages.ts";
export type * from "./node/node_state.ts";
export type * from "./node/node_view.ts";
export type * from "./node/outbox.ts";
export type * from "./node/peers/polls.ts";
export type * from "./node/ports.ts";
export type * from "./node/pending_updates.ts";
export type * from "./node/peers/quorum_check.ts";
export type { RoundTrips } from "./node/peers/round_trips.ts";

export type * from "./node/membership/rollback_detector.ts";
export type * from "./node/requests.ts";
export type * from "./node/versions/rules.ts";
export type * from "./node/membership/voter.ts";
export type * from "./node/service.ts";
export type * from "./node/state/sessions.ts";
export type * from "./node/state/state_machine.ts";
export type * from "./node/diagnostic.ts";
export type * from "./node/peers/state_checksums.ts";
export type * from "./node/versions/upgrade.ts";
export type * from "./node/state/values.ts";
export type * from "./service/chain_view.ts";
export type * from "./service/clients.ts";
export type * from "./service/health.ts";
export type * from "./service/reads.ts";
export type * from "./service/watchers.ts";
export type * from "./service/writes.ts";
export type * from "./strategies/constructor.ts";
export type * from "./strategies/lease/following.ts";
export type * from "./strategies/lease/lease.ts";
export type * from "./strategies/lease/master_lease.ts";
export type * from "./strategies/resolution.ts";
export type * from "./deprecated.ts";
