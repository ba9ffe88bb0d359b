// The steps that change a secret file, and whom each of them would cut off.
import crypto from "node:crypto";
import { ReportedError } from "../../platform/errors.ts";
import { fingerprintOf } from "../../security/encrypted.ts";
import { newSecret, NONE, type Secrets } from "../../security/secret.ts";
import { answersOf, type NodeReport } from "../shared/reports.ts";
import { describeStraggler, stragglersOf } from "../shared/secret_uses.ts";

/** The steps, with their help. */
export const STEPS = {
  add: "first step: add a new secret, which opens messages and seals none yet",
  promote: "second step: seal with the secret of this FINGERPRINT (default: the second one in the file)",
  retire: "third step: remove the secret of this FINGERPRINT (default: all but the first one)",
  "forbid-signed": "refuse messages that are only signed, because they hide nothing",
  "allow-signed": "accept signed messages again",
} as const;

export type Step = keyof typeof STEPS;

/** A client that was heard within this time probably still runs, in milliseconds. */
const RUNNING_MS = 10_000;

export function fingerprintsOf({ ring }: Secrets): string[] {
  return ring.map((secret) => secret === null ? NONE : fingerprintOf(crypto, secret));
}

/** Returns the secrets after the step. Throws a `ReportedError` if it is not the turn of this step. */
export function secretsAfter(step: Step, secrets: Secrets, fingerprint?: string): Secrets {
  const { ring } = secrets;
  const fingerprints = fingerprintsOf(secrets);
  const refuse = (why: string): never => {
    throw new ReportedError(`Cannot ${step} a secret: ${why}.`);
  };
  if (step === "forbid-signed" || step === "allow-signed") return { ring, allowsSigned: step === "allow-signed" };
  if (step === "add") {
    if (ring.length > 1) {
      refuse(
        `the file has ${fingerprints.join(" and ")}, so a change is under way; see how far it is with: paxos secret`,
      );
    }
    return { ...secrets, ring: [...ring, new TextEncoder().encode(newSecret().trim())] };
  }
  if (ring.length === 1) refuse(`the file has only ${fingerprints[0]}; begin with: paxos secret add`);
  const at = fingerprint === undefined ? 1 : fingerprints.indexOf(fingerprint);
  if (at < 0) refuse(`the file has ${fingerprints.join(" and ")}, and not ${JSON.stringify(fingerprint)}`);
  if (step === "promote") {
    // Somebody who repeats the step must not switch the encryption off.
    if (ring[at] === null && fingerprint === undefined) refuse("that is done; go on with: paxos secret retire");
    return { ...secrets, ring: [ring[at]!, ...ring.toSpliced(at, 1)] };
  }
  const kept = fingerprint === undefined ? ring.slice(0, 1) : ring.toSpliced(at, 1);
  if (at === 0 || kept.every((secret) => secret === null)) {
    refuse(
      `${fingerprints[0]} is still the first one; before this step comes: paxos secret promote ${fingerprints[1]}`,
    );
  }
  return { ...secrets, ring: kept };
}

/** Returns who could not talk to a machine with these secrets, as far as the nodes know. */
export function obstaclesTo(next: Secrets, reports: readonly NodeReport[]): string[] {
  const fingerprints = fingerprintsOf(next);
  const first = fingerprints[0]!;
  const nodes = answersOf(reports).flatMap(({ name, secrets, rules }) => {
    if (rules === undefined) return [`node ${name} needs an upgrade before it can read such a file`];
    const theirs = secrets?.fingerprints ?? [NONE];
    if (!theirs.includes(first)) return [`node ${name} does not have ${first} yet`];
    return fingerprints.includes(theirs[0]!) ? [] : [`node ${name} still has ${theirs[0]} as its first secret`];
  });
  const clients = stragglersOf(reports).filter(({ fingerprint, signs, heardMs }) =>
    heardMs < RUNNING_MS && (!fingerprints.includes(fingerprint) || (signs && !next.allowsSigned))
  );
  return [...reports.flatMap(({ objection }) => objection?.text ?? []), ...nodes, ...clients.map(describeStraggler)];
}
