// Describes which nodes and clients use which secret, and what is wrong with tokens and certificates.
import type { SecretsReport, StaleKeyClient } from "../../protocol/requests.ts";
import { NONE } from "../../system/security/secret.ts";
import { type Answer, answersOf, type NodeReport } from "./reports.ts";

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

interface CredentialNotice {
  readonly kind: "credentials";
  readonly node: string | null;
  readonly text: string;
  readonly next: string;
}

/** Returns the nodes' own warnings, and signs that a node was forgotten when the tokens changed. */
export function credentialNotices(answers: readonly Pick<Answer, "name" | "credentials">[]): CredentialNotice[] {
  const notices: CredentialNotice[] = [];
  const add = (node: string | null, text: string, next: string) =>
    notices.push({ kind: "credentials", node, text, next });
  const guarded = answers.filter(({ credentials }) => credentials?.tokens);
  for (const { name, credentials } of answers) {
    for (const { text, next } of credentials?.warnings ?? []) add(name, text, next);
    if (credentials?.tokens !== null || guarded.length === 0) continue;
    const other = guarded[0]!.name;
    const next = `restart it with the token flags of ${other}, or with --metrics instead of --http`;
    add(name, `node ${name} serves HTTP without tokens, unlike ${other}`, next);
  }
  // No node is blamed, because the minority may have the newer file.
  if (new Set(guarded.map(({ credentials }) => credentials!.tokens)).size > 1) {
    const list = guarded.map(({ name, credentials }) => `${name}: ${credentials!.tokens}`).join(", ");
    add(null, `the nodes have different named tokens (${list})`, "give all of them the newest file as --http-tokens");
  }
  return notices;
}
