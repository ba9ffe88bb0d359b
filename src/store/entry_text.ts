// Describes entries for people.
import { tryParse } from "../common/json.ts";
import type { Entry, EntryDraft } from "./entry.ts";
import type { Invocation, Operation, OperationResult } from "./operations.ts";
import { quote } from "./refusals.ts";
import type { Command } from "./state_machine.ts";
import type { Step } from "./steps.ts";

const MAX_REASON_LENGTH = 160;
/** Maximum number of a transaction's steps, and of an entry's expiries, that are described. */
const MAX_STEPS = 4;
const MAX_STEP_KEY_LENGTH = 60;

/** Matches a value that is invisible, looks quoted or cut, or has the words that separate or follow values. */
const LIKE_SYNTAX = /^$|^["(\s]|[\s,]$|\.\.\.$|,\s|\s(=|if)(\s|$)|\(no effect/;
/** Matches a value that begins like another part of an entry. */
const LIKE_PART =
  /^(admit|remove|lease (for|clock)|expiry of|version|skip to|quota of|cluster ID|eviction of|transaction|timer|maintenance|batch of|rejection of|and \d+)\s/;

/** Describes a key with its value. A call has no key, and its text as the value. */
type DescribeWrite = (write: Command) => string;

/** The operations of an entry, or the updates of a draft. */
export function itemsOf({ operations, updates }: EntryDraft): readonly (Operation | Invocation)[] {
  return operations ?? updates ?? [];
}

/**
 * Describes the entry in words, without the conditions of its updates. The wording is stable, so programs may rely on
 * it.
 */
export function describeEntry(entry: Entry): string {
  const { members = [], lease, expired = [], leaseClockMs, skipTo } = entry;
  const parts = members.map(({ kind, name }) => `${kind} ${name}`);
  if (lease) parts.push(`lease for ${lease.node}`);
  for (const item of itemsOf(entry)) parts.push(describeBriefly(item));
  for (const [id] of expired) parts.push(`expiry of lease ${id}`);
  if (skipTo) parts.push(`skip to instance ${skipTo}`);
  if (leaseClockMs && parts.length === 0) parts.push(`lease clock ${leaseClockMs} ms`);
  return parts.length === 1 ? parts[0]! : parts.join(", ");
}

const plainWrite: DescribeWrite = ({ key, value }) => `${key ? `${key} = ` : ""}${value ?? "(deleted)"}`;

function describeBriefly(item: Operation | Invocation): string {
  if (item.kind === "commit") return describeBriefly(item.call);
  if (item.kind === "put") return plainWrite(item);
  if (item.kind === "timer" || item.kind === "maintenance") return item.text;
  if (item.kind !== "transaction") return describeItem(item, plainWrite);
  return describeSteps(item.steps, (step) => `${step.op} ${"key" in step ? step.key : step.lease}`);
}

/**
 * Describes an entry that has been applied: with its conditions, and with the operations that had no effect. This
 * wording may change. A value is cut after `maxLength` characters, and once the text is that long, the remaining
 * operations are only counted.
 */
export function describeApplied(entry: Entry, results: readonly OperationResult[], maxLength = Infinity): string {
  const { operations = [] } = entry;
  const texts: string[] = [];
  const write: DescribeWrite = ({ key, value }) =>
    (key ? `${describeKey(key, maxLength)} = ` : "") + (value === null ? "(deleted)" : describeText(value, maxLength));
  for (let length = 0; texts.length < operations.length && length < maxLength; length += texts.at(-1)!.length + 2) {
    const reason = whyNoEffect(results, texts.length);
    const text = describeItem(operations[texts.length]!, write);
    texts.push(reason === null ? text : `${text} (no effect: ${reason})`);
  }
  const left = operations.length - texts.length;
  if (left > 0) {
    let failed = 0;
    for (let position = texts.length; position < operations.length; position++) {
      if (!tookEffect(results, position)) failed++;
    }
    texts.push(`and ${left} more${failed === 0 ? "" : ` (${failed} with no effect)`}`);
  }
  return describeParts(entry, texts);
}

/** Returns why the operation at this position of an applied entry changed nothing; `null` if it took effect. */
export function whyNoEffect(results: readonly OperationResult[], position: number): string | null {
  if (tookEffect(results, position)) return null;
  const outcome = results[position];
  if (outcome === undefined) return "the instance was full";
  if (outcome.kind === "unknown") return "a late retry, or its session has expired";
  const isReason = outcome.kind === "refused" && (outcome.isNew || outcome.code === "sessions_full");
  return isReason ? cut(outcome.text, MAX_REASON_LENGTH) : `a duplicate from instance ${outcome.instanceNumber}`;
}

/**
 * Returns whether the operation changed the state. A custom node class may report no results, and then all count as
 * applied.
 */
function tookEffect(results: readonly OperationResult[], position: number): boolean {
  const outcome = results[position];
  return outcome === undefined ? results.length === 0 : outcome.kind === "applied" && outcome.isNew;
}

function cut(text: string, maxLength: number, needsQuotes?: (shown: string) => boolean): string {
  const isWhole = text.length <= maxLength;
  const start = isWhole ? text : text.slice(0, maxLength).toWellFormed();
  const shown = needsQuotes?.(start) ? JSON.stringify(start) : start;
  // A slice would keep the whole text in memory, and `join` copies it.
  return isWhole ? shown : [shown, "..."].join("");
}

/** Joins the descriptions of an entry's updates with those of its other parts. */
export function describeParts(entry: Entry, updates: readonly string[]): string {
  const { members = [], lease, expired = [], skipTo } = entry;
  const parts = members.map(({ kind, name }) => `${kind} ${name}`);
  if (lease) parts.push(`lease for ${lease.node}`);
  for (const update of updates) parts.push(update);
  // The entry does not say whether the lease has ended already, so that only its lock delay remains.
  for (const [id, revision] of expired.slice(0, MAX_STEPS)) {
    parts.push(`expiry of lease ${id} or its lock delay if it has revision ${revision}`);
  }
  if (expired.length > MAX_STEPS) parts.push(`and ${expired.length - MAX_STEPS} more expiries`);
  if (skipTo) parts.push(`skip to instance ${skipTo}`);
  if (parts.length === 0) return describeBookkeeping(entry);
  return parts.length === 1 ? parts[0]! : parts.join(", ");
}

/** These parts usually accompany others, and are worth naming only if they are the reason for the entry. */
function describeBookkeeping({ leaseClockMs, clusterId, idleUpTo, reservedBy }: Entry): string {
  if (reservedBy !== undefined) return `next command reserved for ${reservedBy}`;
  if (leaseClockMs) return `lease clock ${leaseClockMs} ms`;
  if (clusterId !== undefined) return `cluster ID ${clusterId}`;
  return idleUpTo === undefined ? "" : "eviction of idle sessions";
}

/** Example: `owner = b if the value is "a"`. */
export function describeItem(item: Operation | Invocation, write: DescribeWrite): string {
  switch (item.kind) {
    case "put": {
      const { expect, expectInstance } = item;
      const conditions: string[] = [];
      if (expect !== undefined) {
        conditions.push(expect === null ? "there is no value" : `the value is ${quote(expect)}`);
      }
      if (expectInstance !== undefined) conditions.push(`instance ${expectInstance} set the value`);
      return withConditions(write(item), conditions);
    }
    case "transaction":
      return describeSteps(item.steps, describeStep);
    case "quota":
      return `quota of ${item.bytes} bytes`;
    case "rejection":
      return "rejection of an update";
    case "commit":
      return describeItem(item.call, write);
    case "command":
      return write({ value: item.text });
    case "batch":
      return `batch of ${item.commands.map(([text]) => write({ value: text })).join(" and ")}`;
    case "timer":
    case "maintenance":
      return `${item.kind} ${write({ value: item.text })}`;
  }
}

/** Returns a value as it is, or as a JSON string if it could be mistaken for the words around it. */
export function describeText(value: string, maxLength = Infinity): string {
  return cut(value, maxLength, (shown) => LIKE_SYNTAX.test(shown) || LIKE_PART.test(shown));
}

/** Returns a key as it is, or as a JSON string if it is not a single plain word. */
export function describeKey(key: string, maxLength = Infinity): string {
  return cut(key, maxLength, (shown) => !/^[^\s"();*]+$/.test(shown));
}

function describeSteps(steps: readonly Step[], describe: (step: Step) => string): string {
  const shown = steps.slice(0, MAX_STEPS).map(describe);
  return `transaction (${shown.join("; ")}${steps.length > shown.length ? "; ..." : ""})`;
}

function describeStep(step: Step): string {
  if (!("key" in step)) return `${step.op} ${step.lease}`;
  const { ifRevision, ifValue, ifExists, ifLease } = step;
  const conditions: string[] = [];
  if (ifExists !== undefined) conditions.push(ifExists ? "it exists" : "it is absent");
  if (ifRevision !== undefined) conditions.push(ifRevision === 0 ? "it is absent" : `it has revision ${ifRevision}`);
  if (ifValue !== undefined) conditions.push(`it is ${quote(ifValue)}`);
  if (ifLease !== undefined) conditions.push(`lease ${ifLease} holds it`);
  let text = `${step.op} ${describeKey(step.key, MAX_STEP_KEY_LENGTH)}`;
  if (step.op === "delete" && step.prefix) text += "*";
  if (step.op === "set" && step.lease !== undefined) {
    if (step.acquire) conditions.push(`lease ${step.lease} can lock it`);
    else text += ` with lease ${step.lease}`;
  }
  return withConditions(text, conditions);
}

function withConditions(text: string, conditions: readonly string[]): string {
  return conditions.length === 0 ? text : `${text} if ${conditions.join(" and ")}`;
}

/** Formats a command for display, as in `add {"item":"chair"}`. Other strings are returned unchanged. */
export function formatCommand(value: string): string {
  // A failed parse is slow, and most calls end with their version.
  const json = value.startsWith("[") && value.trimEnd().endsWith("]") ? tryParse(value) : null;
  const calls: readonly unknown[] = Array.isArray(json) && json.length > 0 && json.every(Array.isArray) ? json : [json];
  const isCall = (call: unknown): call is readonly unknown[] =>
    Array.isArray(call) && typeof call[0] === "string" && call.length <= 2;
  if (!calls.every(isCall)) return value;
  return calls.map(formatCall).join(", ");
}

function formatCall([name, ...argument]: readonly unknown[]): string {
  return [name, ...argument.map((part) => JSON.stringify(part))].join(" ");
}
