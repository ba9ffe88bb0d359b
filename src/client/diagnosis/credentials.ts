import type { Answer } from "./reports.ts";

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
