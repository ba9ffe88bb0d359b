import type { PeerMessage } from "../protocol/messages.ts";
import type { ClientAddress, Effect } from "./ports.ts";
import type { ClientResponse } from "../protocol/requests.ts";
import { BaseOutbox, type BaseTimer } from "../paxos/chain/outbox.ts";
import type { MachineTimer } from "../machine/run/runtime_node.ts";
import { SentVotes } from "./sent_votes.ts";

type PartTimer = "join" | "recall" | "move" | "fetch" | "poll" | "reach" | "outvoted";
type ServiceTimer = "deadline" | "predecessor" | "expiry" | "status" | "live review";
type StrategyTimer = "lease" | "election" | "extension" | "forward" | "announce" | "group commit" | "thrifty";
type HostTimer = "space" | "flow control" | "leave";

/**
 * The timers of the shipped nodes. A subclass may set any other, so public signatures say `string`, and a `timerFired`
 * that declares this type must still ignore names that it does not know.
 */
export type TimerName = BaseTimer | PartTimer | MachineTimer | ServiceTimer | StrategyTimer | HostTimer;

/** Gives inherited methods the types of a server's messages and effects. */
export interface Outbox<Timer extends string = string> {
  /** Adds an effect. */
  put(effect: Effect): void;
  /** Returns the next message from the node to itself. */
  takeOwn(): PeerMessage | undefined;
}

/**
 * The outbox of a node. It adds the cluster ID, and holds back the messages that the node must not send now.
 */
export class Outbox<Timer extends string = string> extends BaseOutbox<Timer> {
  /**
   * How often `take` was called. Nothing has left the node while this stays the same.
   *
   * @internal
   */
  batch = 0;
  /**
   * Set by a server while the effects of the last batch wait for their save.
   *
   * @internal
   */
  awaitsSave = false;
  /** @internal */
  readonly votes: SentVotes = new SentVotes();
  #last: { readonly message: PeerMessage; readonly stamped: PeerMessage } | null = null;
  #hasReportedDelay = false;

  /**
   * `name` is the name of the node. A message to a peer is lost unless `maySend` allows it. `state` provides the
   * cluster ID.
   */
  constructor(
    name: string,
    readonly maySend: (message: PeerMessage) => boolean = () => true,
    private readonly node: { readonly state: { readonly clusterId?: string | undefined } } = { state: {} },
  ) {
    super(name);
  }

  /** Sends a message. A message to the node itself is delivered within the same step. */
  override send(to: string, message: PeerMessage, beforeSave = false): void {
    if (message.type === "accepted") this.votes.sent(to, message.instanceNumber, message.proposalId);
    if (to === this.name) super.send(to, message);
    else if (this.maySend(message)) super.send(to, this.#withClusterId(message), beforeSave);
  }

  /** All recipients of a broadcast get the same object, which hosts encode only once. */
  #withClusterId(message: PeerMessage): PeerMessage {
    const { clusterId } = this.node.state;
    if (clusterId === undefined) return message;
    if (this.#last?.message !== message) this.#last = { message, stamped: Object.assign({}, message, { clusterId }) };
    return this.#last.stamped;
  }

  /** Answers a client. */
  override respond(to: ClientAddress, response: ClientResponse): void {
    const { clusterId } = this.node.state;
    if (clusterId !== undefined) response = { ...response, clusterId };
    super.respond(to, response);
  }

  /**
   * Sets a timer, or resets it. A delay that is not a number is reported once. It is not fatal, because a server
   * survives it.
   */
  override setTimer(name: Timer, delayMs: number): void {
    try {
      super.setTimer(name, delayMs);
    } catch (error) {
      const { message, stack = "" } = error as Error;
      const caller = stack.split("\n").find((line) => /^\s+at (?!.*\/(chain|node)\/outbox\.ts)/.test(line)) ?? "";
      if (!this.#hasReportedDelay) this.put({ kind: "trouble", text: `${message} ${caller.trim()}` });
      this.#hasReportedDelay = true;
      this.put({ kind: "set_timer", name, delayMs });
    }
  }

  /** Returns and removes all effects. */
  override take(): Effect[] {
    this.batch++;
    return super.take() as Effect[];
  }
}
