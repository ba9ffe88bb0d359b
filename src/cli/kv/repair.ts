// `kv put --repair` and `kv del --repair`, which send a state machine's built-in command.
import type { CallOptions, PaxosClient } from "../../client/client.ts";
import { tryParse } from "../../common/json.ts";
import { REPAIR } from "../../machine/run/repair.ts";
import { MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { refuseSeveral } from "../shared/arguments.ts";
import type { Terminal } from "../shared/terminal.ts";
import { likelyKeyHint } from "./machine_keys.ts";
import { failedBeforeWrite, type Send } from "./writes.ts";

const UNSUPPORTED = [
  "ttl",
  "keep-alive",
  "lease",
  "keep-lease",
  "binary",
  "expect-revision",
  "prefix",
  "all",
  "dry-run",
] as const;
const NEEDS_MACHINE = "--repair needs a state machine: see paxos status";

type Options = Partial<Record<typeof UNSUPPORTED[number] | "expect" | "expect-none", string | boolean | undefined>>;

/** Checks the options, so that a mistake is reported before standard input is read. A value of `null` deletes. */
export function repairOf(key: string, given: Options, terminal: Terminal): (value: string | Uint8Array | null) => Send {
  for (const name of UNSUPPORTED) refuseSeveral({ "--repair": true, [`--${name}`]: given[name] });
  refuseSeveral({ "--expect": given.expect, "--expect-none": given["expect-none"] });
  if (!key.startsWith(MACHINE_PREFIX)) throw new UsageError(`--repair is only for keys under ${MACHINE_PREFIX}`);
  const expect = given["expect-none"] ? null : given.expect;
  return (value) => async (client, call) => {
    if (value instanceof Uint8Array) throw new UsageError("standard input is not UTF-8 text: an item must be JSON");
    // The node would refuse this too, but cannot name the options.
    if (value !== null && expect === undefined) {
      throw new UsageError("--repair needs --expect with the text from kv get, or --expect-none for a new item");
    }
    // Any other cluster could store the call as its unnamed value. The read finds a node that is up to date.
    const found = await client.get({ ...call, key: MACHINE_PREFIX });
    if (found.outcome !== "value") return failedBeforeWrite(found);
    const { node } = found;
    const status = await client.status(node, call);
    if (status === null) return { outcome: "unknown", reason: `node ${node} has stopped answering`, node };
    if (!status.machine) return { outcome: "not_chosen", reason: NEEDS_MACHINE, node };
    const outcome = await client.propose(JSON.stringify([REPAIR, { key, value, expect }]), call);
    const wasMissing = outcome.outcome === "chosen" && Object(tryParse(outcome.result ?? "")).existed === false;
    const mayBeMistyped = wasMissing || (outcome.outcome === "not_chosen" && await isAbsent(client, key, call));
    const hint = mayBeMistyped ? await likelyKeyHint(client, key, call) : null;
    if (hint !== null) terminal.note(escapeForTerminal(hint));
    if (outcome.outcome !== "chosen") return outcome;
    if (wasMissing && value === null) {
      return { outcome: "not_chosen", reason: `there is no key ${key}`, node: outcome.node };
    }
    return { ...outcome, revision: outcome.revision! };
  };
}

async function isAbsent(client: PaxosClient, key: string, call: CallOptions): Promise<boolean> {
  const found = await client.kv.get(key, call);
  return found.outcome === "value" && !found.entry;
}
