// Describes which nodes and clients use which secret.
import type { SecretsReport, StaleKeyClient } from "../../protocol/requests.ts";
import { NONE } from "../../system/security/secret.ts";
import { answersOf, type NodeReport } from "./reports.ts";

/** Describes the secrets of a node or a file, such as `encrypts with 3f2a9c01, also decrypts 77b0e4d2`. */
export function describeSecrets({ fingerprints, allowsSigned }: Omit<SecretsReport, "stragglers">): string {
  const [first, ...others] = fingerprints;
  const accepted = others.map((one) => one === NONE ? "messages without a secret" : one);
  return [
    first === NONE ? "does not encrypt yet" : `encrypts with ${first}`,
    ...accepted.length > 0 ? [`also decrypts ${accepted.join(" and ")}`] : [],
    ...allowsSigned ? [] : ["refuses messages that are only signed"],
  ].join(", ");
}

/** Returns the stale-key clients reported by any node, deduplicated, most recent first. */
export function staleKeyClientsOf(reports: readonly NodeReport[]): StaleKeyClient[] {
  const stragglers = answersOf(reports).flatMap(({ secrets }) => secrets?.stragglers ?? []);
  const all = stragglers.sort((a, b) => a.heardMs - b.heardMs);
  const alike = Map.groupBy(all, ({ host, fingerprint, signs }) => `${host} ${fingerprint} ${signs}`);
  return [...alike.values()].map(([latest]) => latest!);
}

export function describeStaleKeyClient({ host, fingerprint, signs, heardMs }: StaleKeyClient): string {
  const what = fingerprint === NONE ? "used no secret" : `${signs ? "only signed" : "encrypted"} with ${fingerprint}`;
  return `a client at ${host} ${what}, ${Math.round(heardMs / 1000)} s ago`;
}

/** Returns one line per group of nodes with the same secrets, and one per stale-key client. */
export function secretUses(reports: readonly NodeReport[]): string[] {
  const answers = answersOf(reports);
  if (answers.every(({ secrets }) => secrets === undefined)) return [];
  const groups = Map.groupBy(answers, ({ secrets }) => secrets === undefined ? "none" : describeSecrets(secrets));
  return [
    ...[...groups].map(([text, nodes]) => `secret file of ${nodes.map(({ name }) => name).join(", ")}: ${text}`),
    ...staleKeyClientsOf(reports).map(describeStaleKeyClient),
  ];
}
