// `paxos elect` as commit ed101d4 released it. Machines with that version share jobs and services with later ones.
import type { PaxosClient } from "../../../../src/client/client.ts";
import { EXIT } from "../../../../src/cli/shared/command.ts";
import type { PlannedCommand } from "../hosts.ts";
import { Election, type Lease, type Step } from "./logic.ts";
import { formatSlot, parseSlot, Slot, type SlotValue } from "./slot.ts";

/** The options of a candidacy. */
export interface Candidate {
  /** The client for the value. */
  readonly client: Pick<PaxosClient, "get" | "propose">;
  /** The name of the value. */
  readonly key?: string;
  /** The text that the holder writes. */
  readonly value: string;
  /** How long a lease lasts, in milliseconds. */
  readonly ttlMs: number;
  /**
   * Machines that start within this time share one run of the command, in milliseconds. `null` means that the command
   * keeps running.
   */
  readonly onceMs: number | null;
  /** Interrupts the candidacy. */
  readonly interrupted: AbortSignal;
  /** Starts the command under this lease. */
  readonly start: (lease: Lease) => Pick<PlannedCommand, "ended" | "extend" | "stop">;
  /** Prints a line. */
  readonly note: (text: string) => void;
}

/** Takes part in an election for one machine. */
export class Candidacy {
  readonly #election: Election;
  readonly #startMs: number = performance.now();
  readonly #slot: Slot | null;
  #state: SlotValue["state"] = "running";
  #isFinished = false;
  #lastNote = "";

  /** Does nothing until `run` is called. */
  constructor(readonly candidate: Candidate) {
    this.#election = new Election(candidate.ttlMs);
    this.#slot = candidate.onceMs === null ? null : new Slot(candidate.onceMs, this.#startMs);
  }

  /**
   * Takes part, and runs the command whenever it is elected. Returns the exit code when the command has ended by itself
   * or the candidacy was interrupted.
   */
  async run(): Promise<number> {
    for (;;) {
      const lease = await this.#contend();
      if (lease === null) return EXIT.done;
      const code = await this.#hold(lease);
      if (code !== null) return this.#slot === null ? code : await this.#settle(code);
      this.#election.lose();
    }
  }

  /** Waits for the lease; returns `null` if it was interrupted or another machine has done the job. */
  async #contend(): Promise<Lease | null> {
    const { interrupted } = this.candidate;
    const isOver = () => interrupted.aborted || this.#isFinished;
    while (!isOver() && this.#election.lease === null) await this.#step(interrupted);
    return isOver() ? null : this.#election.lease;
  }

  /** Runs the command. Returns its exit code if it ended by itself, and otherwise `null`. */
  async #hold(lease: Lease): Promise<number | null> {
    const { start, interrupted } = this.candidate;
    this.#note(`elected: runs the command, fence ${lease.fence}`);
    const guarded = start(lease);
    const end = new AbortController();
    guarded.ended.then(() => end.abort());
    const over = AbortSignal.any([interrupted, end.signal]);
    for (let known = lease; !over.aborted;) {
      await this.#step(over);
      const { lease: renewed } = this.#election;
      if (renewed === null) break;
      if (renewed !== known) guarded.extend(renewed);
      known = renewed;
    }
    guarded.stop();
    const code = await guarded.ended;
    if (code === null) this.#note("the command was stopped: the lease is over");
    return code;
  }

  /** Tells the others how the job has ended, including those that start a little later. Then releases the lease. */
  async #settle(code: number): Promise<number> {
    const { onceMs, interrupted } = this.candidate;
    if (code !== 0) await this.#tell("failed");
    else {
      const leftMs = this.#startMs + onceMs! - performance.now();
      if (leftMs > 0) {
        await this.#tell("done");
        const end = new AbortController();
        const timer = setTimeout(() => end.abort(), leftMs);
        const over = AbortSignal.any([interrupted, end.signal]);
        while (!over.aborted && this.#election.lease !== null) await this.#step(over);
        clearTimeout(timer);
      }
      await this.#tell("over");
    }
    return code;
  }

  /** Writes the state of the job, even after an interruption. Gives up when the lease ends. */
  async #tell(state: SlotValue["state"]): Promise<void> {
    this.#state = state;
    this.#election.hurry();
    const before = this.#election.lease;
    while (this.#election.lease !== null && this.#election.lease === before) {
      await this.#step(this.candidate.interrupted);
    }
  }

  /** Performs one step. It can be abandoned. */
  async #step(over: AbortSignal): Promise<void> {
    const wasHeld = this.#election.lease !== null;
    const step = this.#election.next(performance.now());
    // Stopping the command has priority.
    if (wasHeld && this.#election.lease === null) return;
    switch (step.kind) {
      case "wait":
        return await pause(step.untilMs - performance.now(), over);
      case "look":
        return await this.#look(over);
      case "try":
        return await this.#try(step, over);
    }
  }

  async #look(over: AbortSignal): Promise<void> {
    const { client, ttlMs, key } = this.candidate;
    const result = await unlessAborted(client.get({ timeoutMs: ttlMs, ...(key !== undefined && { key }) }), over);
    if (result === null) return;
    const nowMs = performance.now();
    if (result.outcome !== "value") {
      this.#note(`cannot read the value: ${result.reason}`);
      return this.#election.notObserved(nowMs);
    }
    const { value, instanceNumber } = result;
    const found = this.#slot?.judge(value, instanceNumber, nowMs) ?? (value === null ? "free" : "busy");
    const holder = (this.#slot && value && parseSlot(value)?.name) ?? value;
    if (found === "finished") {
      this.#isFinished = true;
      return this.#note(`${holder} has run the command`);
    }
    this.#note(found === "free" ? "contends: nobody holds the lease" : `contends: ${holder} holds the lease`);
    this.#election.observed(instanceNumber, nowMs, found === "free");
  }

  async #try({ condition, timeoutMs }: Step & { kind: "try" }, over: AbortSignal): Promise<void> {
    const { client, key, value } = this.candidate;
    const sentAtMs = performance.now();
    const text = this.#slot === null
      ? value
      : formatSlot({ state: this.#state, ageMs: sentAtMs - this.#startMs, name: value });
    const options = { ...condition, timeoutMs, ...(key !== undefined && { key }) };
    const outcome = await unlessAborted(client.propose(text, options), over);
    // An abandoned write may still be chosen. Then it is a change like any other, and everybody waits for another ttl.
    if (outcome === null) return;
    if (outcome.outcome !== "chosen") this.#note(`cannot write the value: ${outcome.reason}`);
    this.#election.tried(outcome, sentAtMs, performance.now());
  }

  /** Prints a line if it is new. */
  #note(text: string): void {
    if (text !== this.#lastNote) this.candidate.note(text);
    this.#lastNote = text;
  }
}

/** Waits for this time or until the signal. */
async function pause(ms: number, signal: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(resolve, Math.max(Math.ceil(ms), 0));
  await unlessAborted(promise, signal);
  clearTimeout(timer);
}

/** Returns the result; `null` if the signal comes first. */
async function unlessAborted<T>(result: Promise<T>, signal: AbortSignal): Promise<T | null> {
  if (signal.aborted) return null;
  const { promise: aborted, resolve } = Promise.withResolvers<null>();
  const abort = () => resolve(null);
  signal.addEventListener("abort", abort);
  try {
    return await Promise.race([result, aborted]);
  } finally {
    signal.removeEventListener("abort", abort);
  }
}
