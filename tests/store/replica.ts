// The replicated state without a cluster, and random commands for it.
import type { Random } from "../../src/machine/define/random.ts";
import type { Entry } from "../../src/store/entry.ts";
import type { ClientUpdate } from "../../src/protocol/requests.ts";
import type { ChainState } from "../../src/store/chain_state.ts";
import { causeOfCode } from "../../src/store/refusals.ts";
import type { SetStep, Step } from "../../src/store/steps.ts";
import { DEFAULT_QUOTA_BYTES } from "../../src/store/limits.ts";
import { entryOf } from "../support/operations.ts";
import { emptyState } from "../support/states.ts";

export type Command = Omit<ClientUpdate, "session">;

export class Replica {
  readonly state: ChainState;
  instanceNumber = 1;

  constructor(quota = DEFAULT_QUOTA_BYTES) {
    this.state = emptyState({ quota });
  }

  get store() {
    return this.state.store;
  }

  apply(commands: readonly Command[], more: Entry = {}) {
    const at = this.instanceNumber++;
    const updates = commands.map((command, index): ClientUpdate => ({ ...command, session: [0, `${index}`, at] }));
    return this.state.apply({ ...entryOf(...updates), ...more }, at);
  }

  /** Returns `ok`, the failure of a step, or the cause. */
  run(...steps: Step[]): string {
    const result = this.apply([{ value: null, steps }])[0]!;
    if (result.kind !== "refused") return result.kind === "applied" ? "ok" : result.kind;
    return /^steps\[\d+\] failed \((\w+)\)/.exec(result.text)?.[1] ?? causeOfCode(result.code);
  }

  expire(id: string): void {
    this.apply([], { expired: [[id, this.store.leases.get(id)!.revision]] });
  }
}

export const set = (key: string, value = "", more: Partial<SetStep> = {}): SetStep => ({
  op: "set",
  key,
  value,
  ...more,
});

export function randomCommand(random: Random, { store }: Replica): Command {
  const step = (): Step => {
    const key = random.pick(["", "a", "a/1", "a/2", "b"]);
    const lease = random.pick(["k", "l", "m"]);
    const value = random.pick(["", "AA==", "é"]);
    const conditions = random.pick([
      ...[{}, {}, {}, { ifRevision: 0 }, { ifRevision: store.list({ key, prefix: false }, Infinity).revision }],
      ...[{ ifValue: value }, { ifExists: random.chance(0.5) }, { ifLease: lease }],
    ]);
    const options = {
      behavior: random.pick(["delete", "release"] as const),
      lockDelayMs: random.below(2),
      endsWhenEmpty: random.chance(0.3),
    };
    return random.pick<Step>([
      set(key, value, conditions),
      set(key, "AA==", { binary: true, flags: random.pick(["0", "9"]), keepLease: true }),
      set(key, value, { lease, acquire: true }),
      set(key, value, { lease }),
      set(key, value, { keepRevision: true, ...random.pick([{}, { keepLease: true }, { lease, acquire: true }]) }),
      { op: "grant", lease, ...options },
      { op: random.pick(["renew", "revoke"] as const), lease },
      { op: random.pick(["check", "delete"] as const), key, ...conditions },
      random.chance(0.3) ? { op: "delete", key, prefix: true } : { op: "delete", key },
    ]);
  };
  if (random.chance(0.8)) return { value: null, steps: Array.from({ length: 1 + random.below(3) }, step) };
  return {
    key: random.pick(["a", "b"]),
    value: random.pick([null, "AA=="]),
    ...random.pick([{}, { expect: null }, { expect: "AA==" }]),
  };
}
