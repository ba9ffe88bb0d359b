// What the log of a cluster with a secret shows. The fields of a decision are listed one by one, so that a new one
// stays hidden. Other events pass, so a warning that quotes data needs a `redactedText`, and a notice must quote none.
import type { Entry, Update } from "../../store/entry.ts";
import { utf8Bytes } from "../../store/limits.ts";
import type { UpdateResult } from "../../store/sessions.ts";
import type { Step } from "../../store/steps.ts";
import type { NodeEvent } from "./log.ts";

const SHOWN_OF_ENTRY: readonly string[] = [
  ...["version", "members", "lease", "idleUpTo", "shortage", "reservedBy"] as const,
  ...["expired", "leaseClockMs", "now", "clusterId", "skipTo"] as const,
] satisfies (keyof Entry)[];

/** Returns the event with sizes in place of values and arguments; `null` if it is a copy of the state. */
export function withoutValues(event: NodeEvent): NodeEvent | null {
  if (event.kind === "saved") return null;
  if (event.kind === "trouble" && event.redactedText !== undefined) {
    const text = `${event.redactedText}; the details are hidden, because the cluster has a secret`;
    return { kind: "trouble", text, ...(event.code && { code: event.code }) };
  }
  if (event.kind !== "chosen") return event;
  const { kind, instanceNumber, entry: { updates }, results } = event;
  const shown = Object.entries(event.entry).filter(([name]) => SHOWN_OF_ENTRY.includes(name));
  const entry = { ...Object.fromEntries(shown), ...(updates && { updates: updates.map(outlineOfUpdate) }) };
  return { kind, instanceNumber, entry, results: results.map(outlineOfResult) };
}

function outlineOfUpdate({ session, key, value, steps, quota }: Update): Update {
  return {
    session,
    value: value === null ? null : sizeOf(value),
    ...(key !== undefined && { key }),
    ...(steps && { steps: steps.map(outlineOfStep) }),
    ...(quota !== undefined && { quota }),
  };
}

function outlineOfStep(step: Step): Step {
  if (step.op === "set") return { op: step.op, key: step.key, value: sizeOf(step.value) };
  if (step.op === "delete") return { op: step.op, key: step.key, ...(step.prefix && { prefix: true }) };
  return "key" in step ? { op: step.op, key: step.key } : { op: step.op, lease: step.lease };
}

/** The code of a refusal takes the place of its text, which can quote a value. */
function outlineOfResult({ update, instanceNumber, applied, expired, isNew, code }: UpdateResult): UpdateResult {
  return {
    update: outlineOfUpdate(update),
    instanceNumber,
    applied,
    expired,
    isNew,
    ...(code && { code, result: code }),
  };
}

function sizeOf(value: string): string {
  return `<${utf8Bytes(value)} bytes>`;
}
