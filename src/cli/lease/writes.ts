import type { PaxosClient } from "../../client/client.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { splitNote } from "../../system/security/lease_owner.ts";
import { checkLease, COMMON, ttlOf } from "../kv/shared.ts";
import { deletedText, failedBeforeWrite, type Send, withLease, write, writeJson } from "../kv/writes.ts";
import { refuseGarbled } from "../shared/arguments.ts";
import { awaitWrite, type Call, callOf, failureText, withClient, WRITE_EXIT } from "../shared/cluster.ts";
import { type Command, command, EXIT, NODE, QUIET } from "../shared/command.ts";
import { counted } from "../../system/platform/counted.ts";
import { abortOnStopSignal } from "../shared/signals.ts";
import type { Terminal } from "../shared/terminal.ts";
import { keepAlive } from "./keep_alive.ts";

const MAX_NAME_UNITS = 200;
/** Limits concurrent revocations, because each one's timeout would keep running while it is queued in the client. */
const CONCURRENT_REVOCATIONS = 64;

export const grant: Command = command({
  name: "lease grant",
  summary: "create a lease, and print its ID",
  parameters: ["TTL"],
  options: { "name NAME": "a name for `paxos lease list` to show", ...NODE, ...COMMON },
  help: ["The lease ends after TTL, such as 30s or 1h, unless it is renewed. Only its ID goes to standard output."],
  examples: { "paxos lease grant 30s --name web": "print the ID of a new lease, to attach keys to" },
}, (given, terminal) => {
  const { name } = given;
  refuseGarbled({ name });
  if (name !== undefined && name.length > MAX_NAME_UNITS) {
    throw new UsageError(`--name has ${name.length} characters: use at most ${MAX_NAME_UNITS}`);
  }
  const settings = { ttlMs: ttlOf("TTL", given.TTL), ...(name && { name }) };
  const options = callOf(given);
  return withClient(terminal, given, async (client, { explainIfSlow }) => {
    const outcome = await awaitWrite(explainIfSlow(client.kv.grant(settings, options)));
    if (given.json) terminal.print(writeJson(outcome));
    // Print a failure to standard error, so that a script does not take it for an ID.
    else if (outcome.outcome !== "chosen") terminal.note(failureText(outcome));
    else if (!terminal.print(outcome.lease!)) return EXIT.unknown;
    return WRITE_EXIT[outcome.outcome];
  });
});

export const renew: Command = command({
  name: "lease renew",
  summary: "restart the TTL of a lease, once or until stopped",
  parameters: ["ID"],
  options: {
    "keep-alive": "keep renewing the lease until this command is stopped; the lease then expires after its TTL",
    ...NODE,
    ...QUIET,
    ...COMMON,
  },
  help: ["Exits with code 1 if the lease has ended."],
  examples: { "paxos lease renew ID --keep-alive": "keep its keys while this command runs" },
}, async (given, terminal) => {
  const lease = checkLease("ID", given.ID);
  const renewOnce: Send = async ({ kv }, call) => withLease(await kv.renew(lease, call), lease);
  if (!given["keep-alive"]) return write(given, terminal, renewOnce);
  let ttlMs: number | undefined;
  const readAndRenew: Send = async (client, call) => {
    const found = await client.kv.leases({ lease, ...call });
    if (found.outcome !== "value") return failedBeforeWrite(found);
    ttlMs = found.leases[0]?.ttlMs;
    return await renewOnce(client, call);
  };
  using stop = abortOnStopSignal();
  return await write(given, terminal, readAndRenew, async (_, client) => {
    if (await keepAlive(client, lease, ttlMs, stop.signal, terminal)) return EXIT.done;
    terminal.note(`lease ${lease} has expired, or was revoked`);
    return EXIT.no;
  });
});

export const revoke: Command = command({
  name: "lease revoke",
  summary: "end a lease, and delete its keys",
  parameters: ["ID?"],
  options: {
    "granted-by TOKEN": "instead of one ID, end all leases of the token with this name",
    ...NODE,
    ...QUIET,
    ...COMMON,
  },
  help: [
    "A Consul session releases its keys instead, unless its behavior is `delete`. Exits with code 1 if the lease has ended, if the token has none, or if one belongs to an election.",
  ],
  examples: { "paxos lease revoke --granted-by shop": "clean up after an application that leaks leases" },
}, (given, terminal) => {
  const token = given["granted-by"];
  if (token !== undefined) {
    if (given.ID !== undefined) throw new UsageError("give either an ID or --granted-by");
    const options = callOf(given);
    return withClient(terminal, given, (client) => revokeAll(client, token, options, given, terminal));
  }
  if (given.ID === undefined) throw new UsageError("ID is missing: name a lease, or use --granted-by TOKEN");
  const lease = checkLease("ID", given.ID);
  const send: Send = async ({ kv }, call) => withLease(await kv.revoke(lease, call), lease);
  return write(given, terminal, send, (outcome) => given.quiet ? undefined : terminal.note(deletedText(outcome)));
});

/**
 * Ends the leases that a token has granted. They are revoked one by one, because a transaction would fail if one
 * expired meanwhile.
 */
async function revokeAll(
  { kv }: PaxosClient,
  token: string,
  options: Call,
  { json, quiet }: { readonly json: boolean; readonly quiet: boolean },
  terminal: Terminal,
): Promise<number> {
  let count = 0;
  /** The leases of elections, which end only with their keys. */
  const kept: string[] = [];
  let failure: string | null = null;
  const revoke = async (ids: string[]): Promise<void> => {
    for (let id; failure === null && (id = ids.pop()) !== undefined;) {
      const outcome = await kv.revoke(id, options);
      if (outcome.outcome === "chosen") count++;
      else if (outcome.outcome === "not_chosen" && outcome.code === "election_key") kept.push(id);
      else if (outcome.outcome === "unknown" || outcome.failure !== "no_lease") failure = failureText(outcome);
    }
  };
  for await (const page of kv.leasePages(options)) {
    if (page.outcome !== "value") failure = failureText(page);
    else {
      const ids = page.leases.filter(({ note }) => splitNote(note).owner === token).map(({ id }) => id);
      await Promise.all(Array.from({ length: CONCURRENT_REVOCATIONS }, () => revoke(ids)));
    }
    if (failure !== null) break;
  }
  if (json) terminal.print(JSON.stringify({ token, revoked: count, complete: failure === null && kept.length === 0 }));
  const done = `revoked ${counted(count, "lease")} of token ${token}`;
  if (failure !== null) terminal.note(`${failure}\n${done} so far: run the command again`);
  else if (kept.length > 0) {
    terminal.note(
      `${done}, and kept ${counted(kept.length, "lease")} of elections, such as ${kept[0]}. To evict their holders, ` +
        "delete their keys, which `paxos lease show ID` lists",
    );
  } else if (count === 0) {
    terminal.note(
      `found no leases of token ${token}: check the name, and use the cluster's secret or another token with --write-all`,
    );
  } else if (!quiet) terminal.note(done);
  return failure !== null ? EXIT.unknown : count === 0 || kept.length > 0 ? EXIT.no : EXIT.done;
}
