// A node cannot simply answer "not chosen", because another node may be proposing the same update. So it proposes a
// stand-in: a transaction with the update's session tag that fails on every replica. The session keeps the result of
// whichever is chosen first.
import type { Update } from "./entry.ts";
import { REFUSALS, STEP_FAILURES } from "./refusals.ts";
import type { Step } from "./steps.ts";

export interface Lack {
  readonly name: string;
  readonly resource: string;
}

/** Says which nodes are short of what. */
export function whoLacks(lacks: readonly Lack[]): string {
  return Array.from(Map.groupBy(lacks, ({ resource }) => resource), ([resource, group]) => {
    const names = group.map(({ name }) => name).join(", ");
    const who = group.length === 1 ? `node ${names} is` : `nodes ${names} are`;
    return `${who} short of ${resource === "disk" ? "disk space" : resource}`;
  }).join(" and ");
}

/** The result of a failed step quotes this much of its key. */
const MAX_KEY_LENGTH = 60;
const KEY_PREFIX = "\0short";

/**
 * Encodes who lacks what as a key, for as many members as fit. The failed step quotes the key, so the session keeps the
 * reason.
 */
function encodeAsKey(lacks: readonly Lack[]): string {
  const [first, ...others] = lacks.map(({ name, resource }) => `,${resource} ${name}`);
  let key = `${KEY_PREFIX}${first}`.slice(0, MAX_KEY_LENGTH);
  for (const other of others) if (key.length + other.length <= MAX_KEY_LENGTH) key += other;
  return key;
}

/** Returns the result that a stand-in would have. */
export function resultFor(lacks: readonly Lack[]): string {
  return REFUSALS.step(0, STEP_FAILURES.missing(encodeAsKey(lacks))).text;
}

export function standInFor({ session }: Update, lacks: readonly Lack[]): Update {
  const key = encodeAsKey(lacks);
  // One of these steps always fails, because a key cannot have two leases.
  return { value: null, session, steps: [{ op: "check", key, ifLease: "a" }, { op: "check", key, ifLease: "b" }] };
}

/** Returns whether these are the steps of a stand-in. A client has no use for them, because they cannot succeed. */
export function isStandIn(steps: readonly Step[]): boolean {
  const checks = (step: Step, lease: string): boolean =>
    step.op === "check" && step.ifLease === lease && step.key.startsWith(KEY_PREFIX);
  return steps.length === 2 && checks(steps[0]!, "a") && checks(steps[1]!, "b");
}
