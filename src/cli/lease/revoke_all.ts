import type { PaxosClient } from "../../client/client.ts";
import { splitNote } from "../../security/lease_owner.ts";
import { EXIT } from "../shared/command.ts";
import { counted } from "../shared/counted.ts";
import { failureText } from "../shared/requests.ts";
import type { Terminal } from "../shared/terminal.ts";

/** Each revocation's timeout runs while it waits for its turn in the client. */
const CONCURRENT = 64;

/** Ends the leases that a token has granted. They are revoked one by one, because a transaction would fail if one expired meanwhile. */
export async function revokeAll(
  { kv }: PaxosClient,
  token: string,
  options: { readonly timeoutMs: number; readonly node?: string },
  { json, quiet }: { readonly json: boolean; readonly quiet: boolean },
  terminal: Terminal,
): Promise<number> {
  let [count, failure]: [number, string | null] = [0, null];
  const revoke = async (ids: string[]): Promise<void> => {
    for (let id; failure === null && (id = ids.pop()) !== undefined;) {
      const outcome = await kv.revoke(id, options);
      if (outcome.outcome === "chosen") count++;
      else if (outcome.outcome === "unknown" || outcome.failure !== "no_lease") failure = failureText(outcome);
    }
  };
  for await (const page of kv.leasePages(options)) {
    if (page.outcome !== "value") failure = failureText(page);
    else {
      const ids = page.leases.filter(({ note }) => splitNote(note).owner === token).map(({ id }) => id);
      await Promise.all(Array.from({ length: CONCURRENT }, () => revoke(ids)));
    }
    if (failure !== null) break;
  }
  if (json) terminal.print(JSON.stringify({ token, revoked: count, complete: failure === null }));
  const done = `revoked ${counted(count, "lease")} of token ${token}`;
  if (failure !== null) terminal.note(`${failure}\n${done} so far: run the command again`);
  else if (count === 0) {
    terminal.note(
      `found no leases of token ${token}: check the name, and use the cluster's secret or another token with --write-all`,
    );
  } else if (!quiet) terminal.note(done);
  return failure !== null ? EXIT.unknown : count === 0 ? EXIT.no : EXIT.done;
}
