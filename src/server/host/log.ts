import type { PeerMessage } from "../../protocol/messages.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { Announcement } from "../../node/ports.ts";
import type { ClientRequest, ClientResponse, TransferReport } from "../../protocol/requests.ts";
import type { ChainState } from "../../store/chain_state.ts";

/** An event in a node's log. */
export type NodeEvent =
  /** The node has started. */
  | {
    readonly kind: "listening";
    readonly name: string;
    readonly address: string;
    readonly statePath: string;
    readonly instanceNumber: number;
  }
  | Exclude<Announcement, { kind: "dropped" }>
  /** The node is receiving the store from a peer, and asks for the next piece. */
  | ({ readonly kind: "receiving" } & TransferReport)
  /** Something that the operator should know. News of the cluster has a `change`, such as `ready` or `quorum_lost`. */
  | { readonly kind: "notice"; readonly text: string; readonly change?: string }
  /** Recently discarded messages, by reason. The `routine` reasons occur in a healthy cluster too. */
  | { readonly kind: "dropped"; readonly counts: ReadonlyMap<string, number>; readonly routine?: ReadonlySet<string> }
  /**
   * A state has been saved. `saveMs` is how long that took, in milliseconds. If the keys and leases take more than 600
   * kB, the snapshot lacks them, and has a `digest` with the number of `keys` and their `bytes` instead.
   */
  | { readonly kind: "saved"; readonly state: NodeState; readonly saveMs: number }
  /** The node has stopped. */
  | { readonly kind: "stopped"; readonly name: string };

/** Any message between nodes and clients. */
export type Message = PeerMessage | ClientRequest | ClientResponse;

/** Receives events and messages. */
export interface NodeLog {
  /** Whether `sent` and `received` should be called. */
  readonly showsMessages: boolean;
  /** Called for each message sent to a peer or client. */
  sent(to: string, message: Message): void;
  /** Called when a message from a peer or client arrives. */
  received(from: string, message: Message): void;
  /** Called for each event. */
  event(event: NodeEvent): void;
}

const MAX_SHOWN_BYTES = 600_000;

/** A saved state lacks the keys and leases. This adds those of a small store. Call it before the node's next step. */
export function shownState(chain: ChainState, state: NodeState): NodeState {
  const { bytes, leases } = chain.store;
  return bytes + leases.bytes > MAX_SHOWN_BYTES ? state : { ...state, snapshot: chain.save() };
}

/**
 * The event for a save. Its keys are collected on demand, which must be before the node's next step.
 *
 * `state` is an own property, so that copies of the event have it. All events share its getter: V8 keeps a new one,
 * with all that it refers to, until the next major garbage collection.
 */
export class SavedEvent {
  static readonly #STATE: PropertyDescriptor = {
    enumerable: true,
    get(this: SavedEvent): NodeState {
      return shownState(this.#chain, this.#saved);
    },
  };
  readonly kind = "saved";
  declare readonly state: NodeState;
  readonly #chain: ChainState;
  readonly #saved: NodeState;

  constructor(chain: ChainState, saved: NodeState, readonly saveMs: number) {
    this.#chain = chain;
    this.#saved = saved;
    Object.defineProperty(this, "state", SavedEvent.#STATE);
  }
}
