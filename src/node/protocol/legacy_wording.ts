// Parses the wording of older nodes and of stored results. Earlier releases sent and stored texts without codes,
// and these functions recover the codes. Never use them for a new message: give that a code.
import { type Diagnostic, type DiagnosticCode, stoodStillAdvice } from "./diagnostic.ts";
import { causeOfCode, MISMATCH, type RefusalCode } from "../state/refusals.ts";
import type { Lack } from "../state/stand_in.ts";
import type { StepFailure } from "../state/store/steps.ts";

// Results in sessions. Each pattern is anchored at the start, before any key or value that could imitate another.

type Patterns<Code> = readonly (readonly [Code, RegExp])[];

const STEP = /^steps\[(\d+)\] failed \((missing|mismatch|locked|no_lease|lease_exists)\): /;
const STAND_IN = /^steps\[[01]\] failed \(\w+\): the key "\\u0000short(,(?:[^"\\]|\\.)*)"/;
const RESULTS: Patterns<RefusalCode> = [
  ["shortage", STAND_IN],
  ["step", STEP],
  ["mismatch", MISMATCH],
  ["values_full", /^all values together would take \d+ bytes/],
  ["leases_full", /^all leases together would take \d+ bytes/],
  ["too_many_keys", /^the store would have \d+ keys/],
  ["too_large", /^the (update changes|keys of lease \S+ would take) more than \d+ bytes/],
  ["too_large", /^the call touches more than \d+ bytes of items/],
  ["sessions_full", /^too many clients$/],
  ["results_full", /^too many long results are kept for retries/],
  ["machine_key", /^the key ".* belongs to the state machine: change it with a command$/s],
  ["machine_key", /^the prefix includes the state machine's keys /],
];

function firstMatch<Code>(patterns: Patterns<Code>, text: string): Code | undefined {
  return patterns.find(([, pattern]) => pattern.test(text))?.[0];
}

/** Returns the code of a result that was stored without one; `undefined` if nothing depends on it. */
export function codeOfResult(result: string): RefusalCode | undefined {
  return firstMatch(RESULTS, result);
}

/** Returns the details of a result with the code `step`, which a session keeps only in its text. */
export function failedStepOf(result: string): { failedStep: number; failure: StepFailure } | null {
  const match = STEP.exec(result);
  return match && { failedStep: Number(match[1]), failure: match[2] as StepFailure };
}

/** Removes those details, for a caller who has not written the steps. */
export function withoutFailedStep(result: string): string {
  return result.replace(STEP, "");
}

/** Returns the details of a result with the code `shortage`. */
export function lacksIn(result: string): Lack[] {
  const matches = STAND_IN.exec(result)?.[1]!.matchAll(/,(\w+) ([^,]*)/g) ?? [];
  return Array.from(matches, ([, resource, name]) => ({ resource: resource!, name: name! }));
}

/** Returns the cause of a result that has no code. */
export function causeOfResult(result: string): string {
  return causeOfCode(codeOfResult(result));
}

/** Phrases of the diagnostics that have had a code only since 0.5. */
const DIAGNOSTIC_PHRASES: readonly (readonly [phrase: string, code: DiagnosticCode])[] = [
  ["bootstrapped separately", "separate_clusters"],
  ["a majority of the members have different states", "outvoted"],
  [": install the program of the other nodes", "outdated_release"],
];

/** Infers the fields that a node of 0.6 or earlier, named `by`, has left out of a diagnostic. */
export function completeDiagnostic(
  found: Diagnostic,
  by: string,
  members: readonly Readonly<{ name: string; address: string }>[],
): Diagnostic {
  const { text } = found;
  const next = found.next ?? adviceIn(found, by);
  const advised = { ...found, ...(next && { next }) };
  if (found.code !== undefined) return advised;
  const code = DIAGNOSTIC_PHRASES.find(([phrase]) => text.includes(phrase))?.[1];
  // A diagnostic about dropped datagrams may identify the sender only by address.
  const about = found.about ?? members.find(({ address }) => text.includes(` ${address} `))?.name ?? null;
  return { ...advised, ...(code && { code }), about };
}

function adviceIn({ kind, text }: Diagnostic, by: string): string | undefined {
  if (kind === "stood_still") {
    return stoodStillAdvice(by, text.includes("of the state machine"), text.includes("event loop"));
  }
  return kind === "other" ? /: (.*)/s.exec(text)?.[1] : undefined;
}

/** Removes a migration's error from a diagnostic of 0.6 or earlier, which lacks the code `upgrade_failed`. */
export function withoutMigrationError(text: string): string {
  return text.replace(/(cannot be upgraded to version \d+: ).*/s, "$1the node's log says why");
}
