import { invariant } from "../../paxos/chain/invariant.ts";
import type { EntryDraft } from "../../store/entry.ts";
import { listsOnlyItself } from "./bootstrap.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { Poll, Polls } from "./polls.ts";
import type { MemberChange } from "../../store/members.ts";
import { type Diagnostic, diagnostic, DIAGNOSTIC_INTERVALS } from "../../protocol/diagnostic.ts";
import type { Context } from "../context.ts";
import type { JoinMessage } from "../../protocol/messages.ts";
import type { MachineCheck } from "../../machine/deploys/machine_check.ts";

/** How long a join request counts, in units of `syncIntervalMs`. An applicant repeats it at least once per unit. */
const JOIN_INTERVALS = 2;
/** Maximum number of waiting changes. Without a secret, senders can invent names. */
const MAX_WAITING = 64;

interface Waiting {
  readonly change: MemberChange;
  readonly untilMs: number;
  /** Finds the members that vote; `null` for a forced change. */
  readonly poll: Poll | null;
  /**
   * Whether the applicant asked again after a quorum had answered, so that both were there at one time. True for a
   * removal.
   */
  isPresent: boolean;
}

/** A forced change waits beside the same one without force, because each has its own deadline. */
function keyOf({ kind, name }: MemberChange, isForced: boolean): string {
  return `${kind} ${name}${isForced ? " forced" : ""}`;
}

/**
 * Proposes a membership change only while it is recent and leaves a quorum of live members, like etcd's strict
 * reconfiguration check.
 */
export class MemberChanges {
  readonly #waiting = new Map<string, Waiting>();
  /** The last applicant that was refused because this node lists only itself. */
  #refused: { readonly name: string; readonly atMs: number } | null = null;

  constructor(
    readonly node: Context,
    private readonly heartbeats: Heartbeats,
    private readonly polls: Polls,
    private readonly machines: MachineCheck,
  ) {}

  /** Answers a peer's `join` with the newest snapshot, and handles its request for a seat, if it makes one. */
  receiveJoin(from: string, { instanceNumber: _, ...message }: JoinMessage): void {
    const { node } = this;
    if (node.state.clusterId === undefined) return;
    const { memory, address, instead, for: forwardedFor } = message;
    if (forwardedFor === undefined) node.sendSnapshot(from, memory);
    if (instead === null) return;
    const change = { kind: "admit", name: forwardedFor?.name ?? from, address, memory, instead } as const;
    if (listsOnlyItself(node.options)) {
      this.#refused = { name: change.name, atMs: node.env.now() };
      return node.out.drop("join: this node's configuration lists no other node");
    }
    // A forwarded or repeated request has been checked already.
    if (forwardedFor === undefined && !this.isWaiting(change)) {
      this.heartbeats.expect(from, memory);
      if (!this.machines.knows(from, memory)) {
        return node.out.drop("join: its sender is not known to have the same state machine", true);
      }
    }
    if (node.hasVote) this.admit(change);
    // The master may be cut off from the applicant, or be the very node that it replaces.
    const { delegate } = node;
    if (forwardedFor === undefined && delegate !== null && this.heartbeats.of(delegate) !== null) {
      node.out.send(delegate, { ...message, for: { name: from } });
    }
  }

  get troubles(): Diagnostic[] {
    const { name, env, settings } = this.node;
    const refused = this.#refused;
    if (refused === null || env.now() - refused.atMs >= DIAGNOSTIC_INTERVALS * settings.syncIntervalMs) return [];
    const text = `node ${name} lists only itself, so it would start an empty cluster after losing its disk, and ` +
      "admits no other node";
    const next = `add node ${refused.name} to the configuration of node ${name}, and restart that`;
    return [diagnostic("other_configuration", name, text, next)];
  }

  /** Handles an applicant's request for a seat, or its repetition. */
  admit(change: MemberChange & { kind: "admit" }): void {
    const { env, settings, state: { members } } = this.node;
    const known = this.#find(change, false);
    if (known !== undefined) {
      known.isPresent ||= members.hasQuorum((name) => this.#votes(known, name));
      return this.#review();
    }
    const validMs = JOIN_INTERVALS * Math.max(settings.syncIntervalMs, 2 * this.heartbeats.roundTrips.resendMs);
    this.add(change, env.now() + validMs, false);
  }

  /** Returns whether exactly this change has been requested, and still counts. */
  isWaiting(change: MemberChange): boolean {
    return this.#find(change, false) !== undefined || this.isForced(change);
  }

  /** Returns whether a waiting change skips the poll. */
  isForced(change: MemberChange): boolean {
    return this.#find(change, true) !== undefined;
  }

  /** Proposes the change until `untilMs`. Unless it is forced, a poll must first show that it is safe. */
  add(change: MemberChange, untilMs: number, isForced: boolean): void {
    if (!this.node.state.members.allows(change)) return;
    const key = keyOf(change, isForced);
    // Another client may still wait for the same change.
    untilMs = Math.max(untilMs, this.#find(change, isForced)?.untilMs ?? untilMs);
    this.#drop(key);
    if (this.#waiting.size >= MAX_WAITING) this.#drop(this.#waiting.keys().next().value!);
    invariant(this.#waiting.size < MAX_WAITING, "the waiting membership changes are bounded");
    const poll = isForced ? null : this.polls.begin(() => this.#review());
    this.#waiting.set(key, { change, untilMs, poll, isPresent: change.kind === "remove" });
    this.#review();
  }

  /** Stops proposing the change, with or without force. */
  withdraw(change: MemberChange): void {
    for (const isForced of [false, true]) this.#drop(keyOf(change, isForced));
  }

  /**
   * Drops all changes.
   *
   * @internal
   */
  leaveCluster(): void {
    for (const key of this.#waiting.keys()) this.#drop(key);
  }

  /** Adds one safe change to the entry. Two might be safe each, but not together. */
  addTo(entry: EntryDraft | null): EntryDraft | null {
    if (this.#waiting.size === 0) return entry;
    const change = this.#nextChange();
    return change === undefined ? entry : { ...entry, members: [...entry?.members ?? [], change] };
  }

  /** Returns whether a quorum is live both before and after the change. An applicant counts as live. */
  keepsQuorum(change: MemberChange, isLive: (name: string) => boolean): boolean {
    const { members } = this.node.state;
    const others = members.names.filter((name) => name !== change.name);
    const applicants = Number(change.kind === "admit");
    return members.hasQuorum(isLive) && 2 * (others.filter(isLive).length + applicants) > others.length + applicants;
  }

  #find(change: MemberChange, isForced: boolean): Waiting | undefined {
    this.#prune();
    const waiting = this.#waiting.get(keyOf(change, isForced));
    return JSON.stringify(waiting?.change) === JSON.stringify(change) ? waiting : undefined;
  }

  #review(): void {
    if (this.#nextChange() !== undefined) this.node.offerSoon();
  }

  #nextChange(): MemberChange | undefined {
    this.#prune();
    return [...this.#waiting.values()].find((waiting) =>
      waiting.poll === null ||
      (waiting.isPresent && this.keepsQuorum(waiting.change, (name) => this.#votes(waiting, name)))
    )?.change;
  }

  #votes({ poll }: Waiting, name: string): boolean {
    return this.node.state.members.isVoter(name, poll?.answers.get(name)?.voter ?? null);
  }

  #prune(): void {
    const { env, state: { members } } = this.node;
    for (const [key, { change, untilMs }] of this.#waiting) {
      if (env.now() >= untilMs || !members.allows(change)) this.#drop(key);
    }
  }

  #drop(key: string): void {
    const poll = this.#waiting.get(key)?.poll;
    if (poll) this.polls.end(poll);
    this.#waiting.delete(key);
  }
}
