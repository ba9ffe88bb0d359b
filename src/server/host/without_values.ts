// What the log of a cluster with a secret shows. The fields of a decision are listed one by one, so that a new one
// stays hidden. Other events pass, so a warning that quotes data needs a `redactedText`, and a notice must quote none.
import type { Entry } from "../../store/entry.ts";
import type { Refusal } from "../../store/refusals.ts";
import type { Invocation, Operation, OperationResult } from "../../store/operations.ts";
import { utf8Bytes } from "../../store/limits.ts";
import type { Step } from "../../store/steps.ts";
import type { NodeEvent } from "./log.ts";

const SHOWN_OF_ENTRY: readonly string[] = [
  ...["version", "members", "lease", "idleUpTo", "reservedBy"] as const,
  ...["expired", "leaseClockMs", "now", "time", "clusterId", "skipTo"] as const,
] satisfies (keyof Entry)[];

/** Returns the event with sizes in place of values and arguments; `null` if it is a copy of the state. */
export function withoutValues(event: NodeEvent): NodeEvent | null {
  if (event.kind === "saved") return null;
  if (event.kind === "trouble" && event.redactedText !== undefined) {
    const text = `${event.redactedText}; the details are hidden, because the cluster has a secret`;
    return { kind: "trouble", text, ...(event.code && { code: event.code }) };
  }
  if (event.kind !== "chosen") return event;
  const { kind, instanceNumber, entry: { operations }, results } = event;
  const shown = Object.entries(event.entry).filter(([name]) => SHOWN_OF_ENTRY.includes(name));
  const entry = { ...Object.fromEntries(shown), ...(operations && { operations: operations.map(outlineOf) }) };
  return { kind, instanceNumber, entry, results: results.map(outlineOfResult) };
}

function outlineOf(operation: Operation): Operation {
  switch (operation.kind) {
    case "put": {
      const { kind, session, key, value } = operation;
      return { kind, session, key, value: value === null ? null : sizeOf(value) };
    }
    case "transaction":
      return { kind: operation.kind, session: operation.session, steps: operation.steps.map(outlineOfStep) };
    case "quota":
      return operation;
    case "rejection":
      return { kind: operation.kind, session: operation.session, refusal: outlineOfRefusal(operation.refusal) };
    case "commit":
      return { kind: operation.kind, call: outlineOfCall(operation.call), writes: [] };
  }
}

function outlineOfCall(call: Invocation): Invocation {
  if (call.kind === "timer" || call.kind === "maintenance") return { kind: "maintenance", text: sizeOf(call.text) };
  const text = call.kind === "batch" ? call.commands.map(([text]) => text).join("") : call.text;
  return { kind: "command", session: call.session, text: sizeOf(text) };
}

function outlineOfStep(step: Step): Step {
  if (step.op === "set") return { op: step.op, key: step.key, value: sizeOf(step.value) };
  if (step.op === "delete") return { op: step.op, key: step.key, ...(step.prefix && { prefix: true }) };
  return "key" in step ? { op: step.op, key: step.key } : { op: step.op, lease: step.lease };
}

/** The code of a refusal takes the place of its text, which can quote a value. */
function outlineOfRefusal({ code }: Refusal): Refusal {
  return { code, text: code };
}

function outlineOfResult(result: OperationResult): OperationResult {
  const common = { operation: outlineOf(result.operation), instanceNumber: result.instanceNumber, isNew: result.isNew };
  return result.kind === "refused"
    ? { kind: result.kind, ...outlineOfRefusal(result), ...common }
    : { kind: result.kind, ...common };
}

function sizeOf(value: string): string {
  return `<${utf8Bytes(value)} bytes>`;
}
