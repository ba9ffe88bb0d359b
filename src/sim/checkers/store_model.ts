// A sequential specification of the built-in store. It shares no logic with the real one, and ignores size limits.
import type { Put, Transaction } from "../../store/operations.ts";
import { MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import type { SessionsState } from "../../store/sessions.ts";
import { instanceOf, type KeyValue, type Step } from "../../store/steps.ts";
import type { StoredLease } from "../../store/store.ts";
import { keyValueOf } from "../../store/rows/row.ts";

type Key = { readonly [Field in keyof KeyValue]: KeyValue[Field] | undefined } & { readonly key: string };

/** An immutable state of the store. */
export interface Model {
  readonly keys: readonly Key[];
  readonly leases: readonly StoredLease[];
}

/** Leaves out a state machine's items and long results, which only its own code can predict. */
export function modelOf({ machine, store }: Pick<SessionsState, "machine" | "store">): Model {
  const keys = machine.filter(([key]) => !key.startsWith(MACHINE_PREFIX)).map(keyValueOf);
  return { keys, leases: store?.leases.filter(({ result }) => result === undefined) ?? [] };
}

/** Describes how two states differ, as `X instead of Y`; `null` if they are equal. */
export function difference(actual: Model, expected: Model): string | null {
  const isSame = haveSameItems(actual.keys, expected.keys, ({ key }) => key) &&
    haveSameItems(actual.leases, expected.leases, ({ id }) => id);
  if (isSame) return null;
  const [has, wants] = [actual, expected].map(({ keys, leases }) =>
    new Set([...keys, ...leases].map((item) => JSON.stringify(item, Object.keys(item).sort())))
  );
  const sides = [has!.difference(wants!), wants!.difference(has!)].map((items) => [...items].join(" ") || "nothing");
  return sides[0] === sides[1] ? null : sides.join(" instead of ");
}

/** Ignores the order of items and fields. */
function haveSameItems<Item extends object>(
  a: readonly Item[],
  b: readonly Item[],
  nameOf: (item: Item) => string,
): boolean {
  const unmatched = new Map<string, Item>();
  for (const item of b) unmatched.set(nameOf(item), item);
  return a.length === b.length && a.every((item) => {
    const other = unmatched.get(nameOf(item));
    return unmatched.delete(nameOf(item)) && (item === other || (isPartOf(item, other!) && isPartOf(other!, item)));
  });
}

function isPartOf<Item extends object>(part: Item, whole: Item): boolean {
  for (const field in part) {
    if (part[field] !== whole[field] && JSON.stringify(part[field]) !== JSON.stringify(whole[field])) return false;
  }
  return true;
}

/** Returns `null` if its condition does not hold. */
function stepsOfPut(before: Model, { key, value, expect, expectInstance }: Put): readonly Step[] | null {
  const old = before.keys.find((item) => item.key === key);
  if (expect !== undefined && (old?.binary || expect !== (old?.value ?? null))) return null;
  if (expectInstance !== undefined && expectInstance !== old?.instanceNumber) return null;
  return [value === null ? { op: "delete", key } : { op: "set", key, value }];
}

/** Returns the state after an update; `null` if it fails. */
export function afterUpdate(before: Model, update: Put | Transaction, revision: number): Model | null {
  const steps = update.kind === "put" ? stepsOfPut(before, update) : update.steps;
  if (steps === null) return null;
  const after = steps.reduce<Model | null>((model, step) => model && afterStep(model, step, revision), before);
  const holds = ({ keys }: Model, id: string) => keys.some(({ lease }) => lease === id);
  return after && {
    keys: after.keys,
    leases: after.leases.filter(({ id, endsWhenEmpty, delayedKeys }) =>
      !endsWhenEmpty || delayedKeys || !holds(before, id) || holds(after, id)
    ),
  };
}

/** Returns the state after a lease, or its lock delay, has ended. */
export function afterEnd({ keys, leases }: Model, ended: StoredLease, revision: number): Model {
  const held = keys.filter(({ lease }) => lease === ended.id && !ended.delayedKeys);
  const released = held.map((item) => ({ ...item, lease: undefined, revision, instanceNumber: instanceOf(revision) }));
  const delayedKeys = held.filter(({ key, lockIndex }) => ended.lockDelayMs && lockIndex && !isDelayed(leases, key))
    .map(({ key }) => key).sort();
  return {
    keys: [...keys.filter((item) => !held.includes(item)), ...(ended.behavior === "release" ? released : [])],
    leases: [
      ...leases.filter((lease) => lease !== ended),
      ...(delayedKeys.length > 0 ? [{ ...ended, revision, delayedKeys }] : []),
    ],
  };
}

function isDelayed(leases: Model["leases"], key: string): boolean {
  return leases.some(({ delayedKeys }) => delayedKeys?.includes(key));
}

function afterStep(model: Model, step: Step, revision: number): Model | null {
  const { keys, leases } = model;
  const live = (id: string) => leases.find((lease) => lease.id === id && !lease.delayedKeys);
  if (step.op === "grant") {
    const { op: _, lease: id, ...options } = step;
    if (leases.some((lease) => lease.id === id)) return null;
    return { keys, leases: [...leases, { id, revision, createRevision: revision, ...options }] };
  }
  if (!("key" in step)) {
    const found = live(step.lease);
    if (found === undefined) return null;
    if (step.op === "revoke") return afterEnd(model, found, revision);
    return { keys, leases: leases.map((lease) => lease === found ? { ...lease, revision } : lease) };
  }
  const old = keys.find(({ key }) => key === step.key);
  const conditions = [
    [step.ifRevision, old?.revision ?? 0],
    [step.ifValue, old?.binary ? null : old?.value],
    [step.ifExists, old !== undefined],
    [step.ifLease, old?.lease],
  ];
  if (conditions.some(([wanted, actual]) => wanted !== undefined && wanted !== actual)) return null;
  if (step.op === "check") return model;
  const isPrefix = step.op === "delete" && step.prefix;
  const others = keys.filter(({ key }) => isPrefix ? !key.startsWith(step.key) : key !== step.key);
  if (step.op === "delete") return { keys: others, leases };
  const acquires = step.acquire && old?.lease !== step.lease;
  if ((step.lease && !live(step.lease)) || (acquires && (old?.lease || isDelayed(leases, step.key)))) return null;
  const written: Key = {
    key: step.key,
    value: step.value,
    revision,
    createRevision: old?.createRevision ?? revision,
    instanceNumber: instanceOf(revision),
    binary: step.binary || undefined,
    flags: step.flags === "0" ? undefined : step.flags,
    lease: step.keepLease ? old?.lease : step.lease,
    lockIndex: acquires ? (old?.lockIndex ?? 0) + 1 : old?.lockIndex,
  };
  const isSame = (["value", "binary", "flags", "lease", "lockIndex"] as const).every((at) => old?.[at] === written[at]);
  return { keys: [...others, step.keepRevision && isSame ? old! : written], leases };
}
