import type { PeerMessage } from "./messages.ts";
import type { ClientAddress, Effect } from "./ports.ts";
import { type ClientResponse, OPEN_ID } from "./requests.ts";

/** Buffers the node's effects until the effect loop takes them. */
export class Outbox {
  /** Whether the node has voted since `take` was last called. */
  hasVoted = false;
  /**
   * How often `take` was called. Nothing has left the node while this stays the same.
   *
   * @internal
   */
  batch = 0;
  #effects: Effect[] = [];
  #toSelf: PeerMessage[] = [];
  #last: { readonly message: PeerMessage; readonly stamped: PeerMessage } | null = null;

  /** `name` is the name of the node. A message to a peer is lost unless `maySend` allows it. `state` provides the cluster ID. */
  constructor(
    readonly name: string,
    readonly maySend: (to: string, message: PeerMessage) => boolean = () => true,
    // A subclass replaces `state` after this object is created.
    private readonly node: { readonly state: { readonly clusterId?: string | undefined } } = { state: {} },
  ) {}

  /** Sends a message. A message to the node itself is delivered within the same step. */
  send(to: string, message: PeerMessage, beforeSave = false): void {
    if (to === this.name) this.#toSelf.push(message);
    else if (this.maySend(to, message)) {
      message = this.#withClusterId(message);
      this.put(beforeSave ? { kind: "send", to, message, beforeSave } : { kind: "send", to, message });
    }
  }

  /** All recipients of a broadcast get the same object, which hosts encode only once. */
  #withClusterId(message: PeerMessage): PeerMessage {
    const { clusterId } = this.node.state;
    if (clusterId === undefined) return message;
    if (this.#last?.message !== message) this.#last = { message, stamped: Object.assign({}, message, { clusterId }) };
    return this.#last.stamped;
  }

  /**
   * Answers a client. A chosen value stays chosen even if this node forgets it, because a quorum knows it. So the answer need not wait for
   * the save, unless this node has just voted: its own vote may be part of that quorum.
   */
  respond(to: ClientAddress, response: ClientResponse): void {
    const { clusterId } = this.node.state;
    if (clusterId !== undefined && response.requestId.startsWith(OPEN_ID)) response = { ...response, clusterId };
    this.put(this.hasVoted ? { kind: "respond", to, response } : { kind: "respond", to, response, beforeSave: true });
  }

  /** Sets a timer, or resets it. */
  setTimer(name: string, delayMs: number): void {
    this.put({ kind: "set_timer", name, delayMs });
  }

  /** Cancels a timer. */
  cancelTimer(name: string): void {
    this.put({ kind: "cancel_timer", name });
  }

  /** Reports a dropped message. */
  drop(reason: string): void {
    this.put({ kind: "dropped", reason });
  }

  /** Adds an effect. */
  put(effect: Effect): void {
    this.#effects.push(effect);
  }

  /** Returns the next message from the node to itself. */
  takeOwn(): PeerMessage | undefined {
    return this.#toSelf.shift();
  }

  /** Returns and removes all effects. */
  take(): Effect[] {
    this.hasVoted = false;
    this.batch++;
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }
}
