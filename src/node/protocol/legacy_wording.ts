// Parses the wording of older nodes and of stored results. Earlier releases sent and stored texts without codes,
// and these functions recover the codes. Never use them for a new message: give that a code.
import type { ClientResult, ReplyCode } from "./responses.ts";
import type { Diagnostic, DiagnosticCode } from "./diagnostic.ts";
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
  const matches = STAND_IN.exec(result)?.[1]?.matchAll(/,(\w+) ([^,]*)/g) ?? [];
  return Array.from(matches, ([, resource, name]) => ({ resource: resource!, name: name! }));
}

// Responses. Nodes send `cause` from 0.3 on, and `code` from 0.7 on.

const NOT_CHOSEN: Patterns<RefusalCode> = [
  ["sessions_full", /^too many clients are at work /],
  ["shortage", /^all values together would take \d+ bytes[^,]* plus this write, /],
  ...RESULTS,
];
const REFUSED_CODES: Patterns<ReplyCode> = [
  ["over_budget", /^the node is sending too many large answers: /],
  ["binary_value", /^the state machine cannot read .*: the value is binary: /s],
  ["unknown_name", /^the state machine cannot read "(?:[^"\\]|\\.)*": \[.{0,62} is no query of this machine: /s],
  ["other_cluster_name", /^node \S+ belongs to cluster /],
  ["old_secret", /^node \S+ has a secret, and this message has an old secret/],
  ["other_secret", /^node \S+ has a secret, and this message has another secret/],
  ["unauthenticated", /^node \S+ has a secret/],
];
const REFUSED_CAUSES: Patterns<string> = [
  ["use_tcp", /^the answer is too large for a datagram: ask over TCP$/],
  ["refused", /^the state machine cannot read /],
  ["invalid", /^the datagram|^node \S+ (belongs to cluster|cannot be removed:) /],
  ["too_large", /^the (value|answer) takes \d+ bytes /],
];

/** Returns the `code` of a refusal from a node of any release. */
export function codeOfResponse(response: ClientResult): ReplyCode | undefined {
  if ("code" in response) return response.code as ReplyCode;
  if (response.result === "refused") return firstMatch(REFUSED_CODES, response.reason);
  const isNotChosen = response.result === "proposed" && response.outcome === "not_chosen";
  return isNotChosen ? firstMatch(NOT_CHOSEN, response.text ?? "") : undefined;
}

/** Returns the `cause` that a response of 0.1 or 0.2 lacks. */
export function legacyCauseOf(response: ClientResult): string | undefined {
  if (response.result === "proposed") return causeOfCode(codeOfResponse(response));
  return response.result === "refused" ? firstMatch(REFUSED_CAUSES, response.reason) : undefined;
}

/** Returns whether a node has refused a request as malformed, which is how an older one refuses a newer feature. */
export function isMalformedRequest(reason: string): boolean {
  return /^the datagram\b/.test(reason);
}

/** Returns the field of a request that an older node does not know. */
export function unknownFieldIn(reason: string): string | undefined {
  return /^the datagram\S*\.(\w+) is unknown/.exec(reason)?.[1];
}

/** Returns whether a node before 0.4 has refused a key of more than 200 UTF-16 code units. */
export function isKeyTooLong(reason: string): boolean {
  return /^the datagram\S*\.key (must be a text of 0 to 200 |is invalid: .*, and 200 is the limit)/.test(reason);
}

/** Tells a node's 403 from a proxy's. The words cannot change, because Consul's clients look for them too. */
export function isPermissionDenied(body: string): boolean {
  return body.startsWith("Permission denied");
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
    if (text.includes("of the state machine")) return "make that call faster, or lower the machine's timeLimitMs";
    return `find out what keeps the ${text.includes("event loop") ? "application or " : ""}host of ${by} busy: uptime`;
  }
  // What follows the colon of a failed migration is its error.
  return kind === "other" && withoutMigrationError(text) === text ? /: (.*)/s.exec(text)?.[1] : undefined;
}

/** Removes a migration's error from a diagnostic of 0.6 or earlier, which lacks the code `upgrade_failed`. */
export function withoutMigrationError(text: string): string {
  return text.replace(/(cannot be upgraded to version \d+: ).*/s, "$1the node's log says why");
}
