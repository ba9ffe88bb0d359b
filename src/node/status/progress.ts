import type { Poll } from "../membership/polls.ts";
import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import type { Update } from "../../store/operations.ts";
import type { Context } from "../context.ts";

/**
 * How long work may wait without a decision. An election, a takeover and a large value on a slow link all take less.
 */
export const STALL_MS = 10_000;

/**
 * A stall ends if nothing has waited for this long. Otherwise a node that a load balancer has taken out would never
 * return.
 */
export const QUIET_MS = 20_000;

/**
 * Detects that a node hears a quorum, but gets nothing decided. It only observes, so an idle cluster stays idle.
 *
 * @internal
 */
export class Progress {
  #instanceNumber = -1;
  /** When work was first and last seen waiting since the latest progress. */
  #wait: { readonly sinceMs: number; readonly seenAtMs: number } | null = null;
  /** The first update in the queue at the last review, unless any update of this node has been decided since. */
  #first: Update | undefined;

  /** Without a vote or a quorum, `mayDecide` is false. Those have their own reports. */
  constructor(readonly node: Context, private readonly mayDecide: () => boolean) {}

  /** Call this when a pending update has been decided, even if it was refused. */
  settled(): void {
    this.#first = undefined;
  }

  /** Call this periodically, and before `troubles`. `poll` has the positions of the peers, if they were asked. */
  review(poll: Poll | null): void {
    const { env, instanceNumber, paxos, state, replication: { proposals } } = this.node;
    const { links } = this.node;
    const nowMs = env.now();
    // A large update that is still on its way to the peers holds up no other.
    const first = proposals.all.find(({ update, bytes }) => links?.mayPropose(update, bytes) ?? true)
      ?.update;
    // Decisions that leave out all updates of this node do not help its clients.
    const isPassedOver = first !== undefined && this.#first !== undefined &&
      state.sessions.resultOf(this.#first, instanceNumber) === null;
    if (instanceNumber !== this.#instanceNumber && !isPassedOver) this.#wait = null;
    [this.#instanceNumber, this.#first] = [instanceNumber, first];
    if (!this.mayDecide()) this.#wait = null;
    else if (first !== undefined || paxos.acceptor.acceptedId !== null || this.#isOpenAtPeer(poll)) {
      this.#wait = { sinceMs: this.#wait?.sinceMs ?? nowMs, seenAtMs: nowMs };
    } else if (this.#wait !== null && nowMs - this.#wait.seenAtMs >= QUIET_MS) this.#wait = null;
  }

  /** Whether a voter has decided the current instance, or is able and bound to finish it. This needs no clients. */
  #isOpenAtPeer(poll: Poll | null): boolean {
    const { instanceNumber, state: { members } } = this.node;
    return [...poll?.answers ?? []].some(([name, at]) =>
      members.isVoter(name, at.voter) &&
      (at.instanceNumber > instanceNumber || (at.instanceNumber === instanceNumber && at.hasAccepted && at.hasQuorum))
    );
  }

  get troubles(): Diagnostic[] {
    const { name, instanceNumber, settings } = this.node;
    const waitedMs = this.#wait === null ? 0 : this.#wait.seenAtMs - this.#wait.sinceMs;
    if (waitedMs < Math.max(STALL_MS, 2 * settings.takeoverMs)) return [];
    const text =
      `node ${name} hears a quorum, but updates have waited ${Math.floor(waitedMs / 1000)} s for a decision, ` +
      `now in instance ${instanceNumber}`;
    const next = "check the members' disks, and that large packets and TCP pass between them";
    return [diagnostic("stalled", name, text, next)];
  }
}
