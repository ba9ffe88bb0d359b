// The steps of a secret rotation, and the check that a step locks out no node or client.
import crypto from "node:crypto";
import { ReportedError } from "../../system/platform/errors.ts";
import { fingerprintOf } from "../../system/security/encrypted.ts";
import { newSecret, NONE, type Secrets } from "../../system/security/secret.ts";
import { answersOf, type NodeReport } from "../../client/diagnosis/reports.ts";
import { describeStaleKeyClient, staleKeyClientsOf } from "../../client/diagnosis/credentials.ts";

export const STEPS = {
  add: "first step: add a new secret, used only to decrypt for now",
  promote: "second step: encrypt with the secret that has FINGERPRINT (default: the second one in the file)",
  retire: "third step: remove the secret of this FINGERPRINT (default: all but the first one)",
  "forbid-signed": "reject messages that are signed but not encrypted",
  "allow-signed": "accept signed messages again",
} as const;

export type Step = keyof typeof STEPS;

/** A client seen within this time is assumed to be still running. */
const RUNNING_MS = 10_000;

export function fingerprintsOf({ ring }: Secrets): string[] {
  return ring.map((secret) => secret === null ? NONE : fingerprintOf(crypto, secret));
}

/** Returns the secrets after the step. Throws a `ReportedError` if the step is out of order. */
export function secretsAfter(step: Step, secrets: Secrets, fingerprint?: string): Secrets {
  const { ring } = secrets;
  const fingerprints = fingerprintsOf(secrets);
  const refuse = (why: string): never => {
    throw new ReportedError(`Cannot ${step} a secret: ${why}.`);
  };
  if (step === "forbid-signed" || step === "allow-signed") return { ring, allowsSigned: step === "allow-signed" };
  if (step === "add") {
    if (ring.length > 1) {
      refuse(`the file has ${fingerprints.join(" and ")}, so a rotation is in progress; see: paxos secret`);
    }
    return { ...secrets, ring: [...ring, new TextEncoder().encode(newSecret().trim())] };
  }
  if (ring.length === 1) refuse(`the file has only ${fingerprints[0]}; begin with: paxos secret add`);
  const at = fingerprint === undefined ? 1 : fingerprints.indexOf(fingerprint);
  if (at < 0) refuse(`the file has ${fingerprints.join(" and ")}, and not ${JSON.stringify(fingerprint)}`);
  if (step === "promote") {
    // Repeating the step must not turn encryption off.
    if (ring[at] === null && fingerprint === undefined) {
      refuse("it is already promoted; continue with: paxos secret retire");
    }
    return { ...secrets, ring: [ring[at]!, ...ring.toSpliced(at, 1)] };
  }
  const kept = fingerprint === undefined ? ring.slice(0, 1) : ring.toSpliced(at, 1);
  if (at === 0 || kept.every((secret) => secret === null)) {
    refuse(`${fingerprints[0]} is still the first one; first run: paxos secret promote ${fingerprints[1]}`);
  }
  return { ...secrets, ring: kept };
}

/** Describes the known nodes and clients that could not communicate with a host using these secrets. */
export function lockoutsAfter(next: Secrets, reports: readonly NodeReport[]): string[] {
  const fingerprints = fingerprintsOf(next);
  const first = fingerprints[0]!;
  const nodes = answersOf(reports).flatMap(({ name, secrets }) => {
    const theirs = secrets?.fingerprints ?? [NONE];
    if (!theirs.includes(first)) return [`node ${name} does not have ${first} yet`];
    return fingerprints.includes(theirs[0]!) ? [] : [`node ${name} still has ${theirs[0]} as its first secret`];
  });
  const clients = staleKeyClientsOf(reports).filter(({ fingerprint, signs, heardMs }) =>
    heardMs < RUNNING_MS && (!fingerprints.includes(fingerprint) || (signs && !next.allowsSigned))
  );
  const authFailures = reports.flatMap(({ objection }) => objection?.text ?? []);
  return [...authFailures, ...nodes, ...clients.map(describeStaleKeyClient)];
}
