// Rewrites the steps that name a lease.
import { noteWithOwner } from "../../../system/security/lease_owner.ts";
import type { Step } from "../../../store/steps.ts";
import { MAX_NOTE_UNITS } from "../../../protocol/wire/store_shapes.ts";
import { RequestError } from "../requests.ts";

export type LeaseStep = Step & { readonly lease: string };

export const STAND_IN = /missing-[0-9a-f]{32}/;

/** Returns an ID that no lease has, and that matches `STAND_IN`. */
export function missingLease(): string {
  return `missing-${crypto.randomUUID().replaceAll("-", "")}`;
}

export function namesLease(step: Step): step is LeaseStep {
  return "lease" in step && step.lease !== undefined;
}

export function withOwner(name: string | null, step: Step): Step {
  if (name === null || step.op !== "grant") return step;
  const note = noteWithOwner(name, step.note);
  if (note.length <= MAX_NOTE_UNITS) return { ...step, note };
  const room = MAX_NOTE_UNITS - noteWithOwner(name).length;
  throw new RequestError(`the note of a lease also records its token: shorten it to ${room} characters`);
}
