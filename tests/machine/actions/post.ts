// A machine with actions, and the built-in calls of workers and operators, on a standalone machine or a cluster.
import { action, type ActionOptions, collection, machine, setTime } from "../../../src/machine/machine.ts";
import type { AttemptEnd, Claim } from "../../../src/machine/actions/worker_protocol.ts";
import { type AnyMachine, type AnyMachineClass, machineOptions } from "../machines.ts";

export const START_MS = 1.8e12;

type Order = Readonly<{ text?: string; count?: number; inMs?: number; name?: string }>;

function postOptions(options: ActionOptions<string> = {}) {
  return machineOptions({
    name: "post",
    collections: { log: collection<number, string>(), flags: collection<"broken", boolean>() },
    actions: { mail: action<string>(options), mailAll: action<string>(), ping: action() },
    commands: {
      order: (_, { text = "hi", count = 1, inMs = 0, name = "mail" }: Order, { now, timers }) =>
        Array.from({ length: count }, () => timers.schedule(now + inMs, name, name === "ping" ? undefined : text)),
      orderAndThrow(_, __: void, { now, timers }) {
        timers.schedule(now, "mail", "never");
        throw new Error("sold out");
      },
      cancel: (_, id: string, { timers }) => timers.cancel(id),
      record({ log, flags }, text: string) {
        if (flags.get("broken")) throw new Error("the log is broken");
        log.set(log.count(), text);
      },
      recordType: ({ log }, nothing: void) => log.set(log.count(), typeof nothing),
      setBroken: ({ flags }, isBroken: boolean) => flags.set("broken", isBroken),
    },
    queries: { log: ({ log }) => log.scan().map(([, text]) => text) },
  });
}

export const postWith = (options?: ActionOptions<string>) => machine(postOptions(options));

export const POST = postOptions();
export const Post = machine(POST);

export interface Listed {
  readonly id: string;
  readonly state: string;
  readonly at: number;
  readonly call: readonly unknown[];
  readonly action?: true;
  readonly attempt?: number;
  readonly attempts?: number;
  readonly error?: string;
}

/** A call that is refused throws. */
export abstract class PostCalls {
  abstract do<Answer>(name: string, argument?: unknown): Answer;
  abstract ask<Answer>(name: string, argument?: unknown): Answer;
  /** Lets time pass, and the due timers run. */
  abstract wait(ms: number): void;

  order(order: Order = {}): string[] {
    return this.do("order", order);
  }

  claim(fields: object = {}): Claim[] {
    return this.do<{ actions: Claim[] }>(".actions.claim", { name: "mail", ...fields }).actions;
  }

  /** Schedules an action, and claims it. */
  begin(order: Order = {}): Claim {
    this.order(order);
    return this.claim()[0]!;
  }

  /** Returns whether the claim was current. */
  renew({ claim }: Claim): boolean {
    return !this.do<{ lost: string[] }>(".actions.renew", { name: "mail", claims: [claim] }).lost.includes(claim);
  }

  /** Returns whether the claim was current. */
  finish({ claim }: Claim, end: AttemptEnd = {}, name = "mail"): boolean {
    return !this.do<{ lost: string[] }>(".actions.finish", { name, results: [{ claim, ...end }] }).lost.includes(claim);
  }

  listed(selection: object = {}): Listed[] {
    return this.ask<{ timers: Listed[] }>(".timers", selection).timers;
  }

  states(): string[] {
    return this.listed().map(({ state }) => state);
  }

  log(): string[] {
    this.wait(0);
    return this.ask("log");
  }
}

export class StandalonePost extends PostCalls {
  now = START_MS;

  constructor(public machine: AnyMachine = new Post()) {
    super();
    setTime(machine, this.now);
  }

  do<Answer>(...call: unknown[]): Answer {
    return Object(this.machine).do(...call);
  }

  ask<Answer>(...call: unknown[]): Answer {
    return Object(this.machine).ask(...call);
  }

  wait(ms: number): void {
    setTime(this.machine, this.now += ms);
  }

  /** Moves the data to another build, and migrates it. */
  deploy(Machine: AnyMachineClass): void {
    const saved = this.machine.save();
    this.machine = new Machine();
    this.machine.restore(saved);
    this.wait(1);
  }
}

export const standalone = (options?: ActionOptions<string>): StandalonePost =>
  new StandalonePost(new (postWith(options))());
export const recording = (text: string): AttemptEnd => ({ command: ["record", text] });
export const FINAL: AttemptEnd = { error: "no such address", retry: false };
