// A token for tests that use HTTP in a cluster with a secret.
import { encodeTokens, hashOf } from "../../src/server/credentials/token_file.ts";

export const TOKEN = `paxos_${"0123456789abcdef".repeat(4)}`;
export const BEARER = { authorization: `Bearer ${TOKEN}` } as const;

/** Writes a token file in which `TOKEN` may write the keys under `prefix`, and returns its path. */
export function writeTokenFile(directory: string, prefix = ""): string {
  const path = `${directory}/paxos.tokens`;
  const text = encodeTokens([{ name: "test", read: [], write: [prefix], sha256: [hashOf(TOKEN)] }]);
  // Another node may be reading the file.
  Deno.writeTextFileSync(`${path}.new`, text, { mode: 0o600 });
  Deno.renameSync(`${path}.new`, path);
  return path;
}
