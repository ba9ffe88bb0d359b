// Three nodes that run a state machine on virtual time.
import { FollowingNode, MasterNode } from "../../src/mod.ts";
import type { NodeOptions } from "../../src/node/ports.ts";
import { runWithin } from "../../src/system/platform/run_within.ts";
import type { ClientUpdate, ProposedResult } from "../../src/protocol/requests.ts";
import type { SessionTag } from "../../src/store/operations.ts";
import { assert, assertEquals } from "../assert.ts";
import { type ClusterOptions, VirtualCluster } from "../support/virtual_cluster.ts";
import type { AnyMachineClass } from "./machines.ts";
import { queryState } from "../support/queries.ts";

export const NAMES = ["A", "B", "C"];
export const MODES = { "without a master": FollowingNode, "with a master": MasterNode };
export const START_MS = 1.8e12;

const NEVER_SET = new Int32Array(new SharedArrayBuffer(4));

let spentMs = 0;
let allowedMs = Infinity;
let afterwards: (() => void)[] = [];
let isInterruptible = false;

/** Calls `action` when the current run of the machine has ended, unless a crowded host has interrupted that. */
export function afterRun(action: () => void): void {
  afterwards.push(action);
}

/**
 * Lets a command take this much virtual time. Beyond the limit, it really blocks until an `InterruptingCluster` stops
 * it.
 */
export function spend(ms: number): void {
  spentMs += ms;
  while (isInterruptible && spentMs > allowedMs) Atomics.wait(NEVER_SET, 0, 0);
}

const SOURCE_HASHES = new Map<AnyMachineClass, number>();

/** Each class stands for other files. */
export function sourceHashOf(Machine: AnyMachineClass): number {
  if (!SOURCE_HASHES.has(Machine)) SOURCE_HASHES.set(Machine, SOURCE_HASHES.size);
  return SOURCE_HASHES.get(Machine)!;
}

export class MachineCluster extends VirtualCluster {
  /** The node that has run the machine's code last. */
  running = "";
  #sessions = 0;
  /** Sessions are reused until a restart, because every save of a virtual node copies all of them. */
  readonly #freeSessions: SessionTag[] = [];

  constructor(public Machine: AnyMachineClass, options: ClusterOptions = {}, more: Partial<NodeOptions> = {}) {
    super({ founded: false, nodeClass: FollowingNode, wallMs: () => START_MS, ...options });
    this.restart(NAMES, more);
  }

  /** Runs the machine's code. No real timer is set, so the speed of the host has no effect. */
  protected call(run: () => void): void {
    run();
    assert(spentMs <= allowedMs, "a call has exceeded its time limit: use an InterruptingCluster");
  }

  restart(names: readonly string[], more: Partial<NodeOptions> = {}): void {
    this.reboot(names, more);
    this.run(5000);
  }

  /** Like `restart`, but lets no time pass. */
  reboot(names: readonly string[], more: Partial<NodeOptions> = {}): void {
    this.#freeSessions.length = 0;
    for (const name of names) {
      const { Machine } = this;
      const timed: NodeOptions["runWithin"] = (limitMs, run) => {
        [allowedMs, this.running] = [limitMs, name];
        this.call(() => {
          [spentMs, afterwards] = [0, []];
          run(() => spentMs);
        });
        allowedMs = Infinity;
        for (const action of afterwards.splice(0)) action();
        this.block(name, Math.min(spentMs, limitMs));
        return spentMs > limitMs ? Infinity : spentMs;
      };
      this.crash(name);
      const sourceHash = sourceHashOf(Machine);
      this.start(name, { createMachine: () => new Machine(), sourceHash, runWithin: timed, ...more });
    }
  }

  /** Sends an update as a client does: again and again, to one node after the other, until it has an outcome. */
  submit(update: Omit<ClientUpdate, "session">, first = 0): { outcome?: ProposedResult } {
    const session = this.#freeSessions.pop() ?? [this.nodes[0]!.instanceNumber, `m${++this.#sessions}`, 1] as const;
    const call: { outcome?: ProposedResult } = {};
    const requestId: string = `+${session[1]}.${session[2]}`;
    const request = { operation: "propose", requestId, update: { ...update, session }, timeoutMs: 30_000 } as const;
    const attempt = (count: number) => {
      const answers = this.request(NAMES[(first + count) % 3]!, request);
      const check = (waitedMs: number) => {
        const outcome = answers.find((answer) => answer.result === "proposed" && answer.outcome !== "unknown");
        if (outcome !== undefined) {
          call.outcome = outcome as ProposedResult;
          this.#freeSessions.push([session[0], session[1], session[2] + 1]);
        } else if (waitedMs >= 100) attempt(count + 1);
        else this.schedule(5, () => check(waitedMs + 5));
      };
      check(0);
    };
    attempt(0);
    return call;
  }

  /** Returns the outcome of an update. */
  write(update: Omit<ClientUpdate, "session">): ProposedResult {
    const call = this.submit(update);
    assert(this.runUntil(() => call.outcome !== undefined), "the update has no outcome");
    return call.outcome!;
  }

  command(...call: unknown[]): ProposedResult {
    return this.write({ value: JSON.stringify(call) });
  }

  /** Replaces an item, as an operator who has just read it would. */
  repair(key: string, value: string): ProposedResult {
    return this.command(".repair", { key, value, expect: this.nodes[0]!.state.store.rows.get(key)?.[1] ?? null });
  }

  /** Returns the answer to a query, which must be the same on all nodes that are up. */
  everywhere(...call: unknown[]) {
    this.run(2500);
    const answers = new Set(this.nodes.map(({ state }) => queryState(state, JSON.stringify(call))));
    assertEquals(answers.size, 1, [...answers].join(" and "));
    return JSON.parse([...answers][0] ?? "null");
  }

  /** Returns the lines of the trace that contain a text. */
  logged(text: string): string[] {
    return this.trace.filter((line) => line.includes(text));
  }
}

/** A cluster that really interrupts a call at the time limit. Each call takes 50 ms. */
export class InterruptingCluster extends MachineCluster {
  protected override call(run: () => void): void {
    // A crowded host may trigger the timer by itself.
    for (let realMs = 50, hasEnded = false; !hasEnded; realMs *= 2) {
      [spentMs, isInterruptible] = [0, true];
      runWithin(realMs, () => {
        run();
        hasEnded = true;
        // If the host paused the process while this returned, the timer would end all tests.
        while (true) Atomics.wait(NEVER_SET, 0, 0);
      });
      isInterruptible = false;
      hasEnded ||= spentMs > allowedMs;
    }
  }
}

/** Really interrupts only once the test has armed it, because each such call takes 50 ms. */
export class LoopingCluster extends InterruptingCluster {
  isArmed = false;

  protected override call(run: () => void): void {
    if (this.isArmed) super.call(run);
    else run();
  }
}
