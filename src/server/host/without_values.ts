// What the log of a cluster with a secret shows. Fields are listed one by one, so that a new one stays hidden.
import type { Update } from "../../node/state/entry.ts";
import { utf8Bytes } from "../../node/state/limits.ts";
import type { UpdateResult } from "../../node/state/sessions.ts";
import type { Step } from "../../node/state/store/steps.ts";
import type { NodeEvent } from "./log.ts";

/** Returns the event with sizes in place of values and arguments; `null` if it is a copy of the state. */
export function withoutValues(event: NodeEvent): NodeEvent | null {
  if (event.kind === "saved") return null;
  if (event.kind === "trouble" && event.redactedText !== undefined) {
    const text = `${event.redactedText}; the details are hidden, because the cluster has a secret`;
    return { kind: "trouble", text, ...(event.code && { code: event.code }) };
  }
  if (event.kind !== "chosen") return event;
  const { updates, outputs: _, ...rest } = event.entry;
  const entry = { ...rest, ...(updates && { updates: updates.map(outlineOfUpdate) }) };
  return { ...event, entry, results: event.results.map(outlineOfResult) };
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
