// Assigns an integer ID to every possible move, so that the search compares only integers.
import type { PeerMessage } from "../../protocol/messages.ts";
import { getOrInsert } from "../world/get_or_insert.ts";
import { CLUSTER } from "../world/host.ts";
import { decodeDatagram, encodePeerMessage } from "../../protocol/wire/datagram.ts";
import { storageIdOf, WINDOW_MS } from "./names.ts";
import { creationsOf, TIMERS } from "./search_driven.ts";
import type { HostInput, Sent } from "./host_runner.ts";
import type { Model } from "./model.ts";

/** A sent datagram. It can arrive at any time, any number of times, or never. */
export interface Envelope {
  readonly from: string;
  readonly to: string;
  readonly text: string;
  readonly message: PeerMessage;
}

/** One input to one host: an edge in the state graph. */
export type Move =
  | { readonly kind: "deliver"; readonly node: string; readonly envelope: Envelope }
  | { readonly kind: "timer"; readonly node: string; readonly name: string }
  | { readonly kind: "restart"; readonly node: string }
  /** The host restarts with an empty disk whose storage ID is `memory`. */
  | { readonly kind: "wipe"; readonly node: string; readonly memory: string }
  /** One host's share of a tick. The search advances all clocks together. */
  | { readonly kind: "tick"; readonly node: string; readonly forMs: number };

/** A move on a path, possibly interrupted by a crash. */
export interface Step {
  readonly move: Move;
  /** How many saves had finished when the host crashed; `null` if it did not crash. */
  readonly crashedAfterSaves: number | null;
}

export class Moves {
  /** Moves discovered so far, indexed by ID. */
  readonly all: Move[] = [];
  #envelopes = new Map<string, number>();

  readonly ofNodes: readonly {
    readonly restart: number;
    readonly tick: number;
    readonly timers: Int32Array;
    /** One move for each disk that the node may lose. */
    readonly wipes: readonly number[];
    /** The moves that create a cluster. Each needs the storage IDs that exist after these numbers of `losses`. */
    readonly creations: readonly { readonly move: number; readonly losses: readonly number[] }[];
  }[];

  /**
   * Registers each node's restart, tick, timer and wipe moves. Moves that deliver a message are registered later, by
   * `deliver`.
   */
  constructor(readonly model: Model) {
    const { nodes, bounds: { numbers, losses, ticks } } = model;
    this.ofNodes = nodes.map((node) => ({
      restart: this.#add({ kind: "restart", node }),
      tick: this.#add({ kind: "tick", node, forMs: WINDOW_MS / ticks }),
      timers: Int32Array.from(node in numbers ? TIMERS : [], (name) => this.#add({ kind: "timer", node, name })),
      wipes: Array.from(
        { length: losses[node] ?? 0 },
        (_, count) => this.#add({ kind: "wipe", node, memory: storageIdOf(node, count + 1) }),
      ),
      creations: (node in numbers ? creationsOf(model, nodes) : []).map(({ name, losses }) => {
        return { move: this.#add({ kind: "timer", node, name }), losses };
      }),
    }));
  }

  /** Returns the ID of the move that delivers the message. */
  deliver(from: string, { to, message }: Sent): number {
    const text = encodePeerMessage(message, { cluster: CLUSTER, from, leaseWindowMs: 0 });
    return getOrInsert(this.#envelopes, `${to} ${text}`, () => {
      const decoded = decodeDatagram(text);
      if (decoded.kind !== "peer") throw new Error(`a datagram from ${from} to ${to} cannot be read: ${text}`);
      return this.#add({ kind: "deliver", node: to, envelope: { from, to, text, message: decoded.message } });
    });
  }

  /** Returns the datagram that arrives in this move. */
  envelope(number: number): Envelope {
    const move = this.all[number];
    if (move?.kind !== "deliver") throw new Error(`move ${number} is not a delivery`);
    return move.envelope;
  }

  input(number: number): HostInput {
    const move = this.all[number]!;
    return move.kind === "deliver"
      ? { kind: "message", from: move.envelope.from, message: move.envelope.message }
      : move;
  }

  #add(move: Move): number {
    return this.all.push(move) - 1;
  }
}
