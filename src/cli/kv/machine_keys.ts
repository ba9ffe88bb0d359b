// Advice about the keys of a state machine: how to change one, and which one a user has probably meant.
import type { CallOptions, PaxosClient } from "../../client/client.ts";
import { tryParse } from "../../common/json.ts";
import { ACTION_PREFIX, QUEUE_PREFIX } from "../../machine/actions/rows.ts";
import { encodeKey } from "../../machine/define/key_encoding.ts";
import { isEncoded, itemAt } from "../../machine/define/repair.ts";
import { isRecurrenceKey } from "../../machine/timers/recurrences.ts";
import { ALL_TIMERS, DROPPED_KEY, KEPT_PREFIX } from "../../machine/timers/timer_rows.ts";
import { keyError } from "../../store/limits.ts";
import { FAILED_PREFIX, MACHINE_PREFIX, TIMER_PREFIX } from "../../machine/machine_keys.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { quoted } from "../../system/platform/shell.ts";

function cancel({ id, name, state }: Readonly<{ id?: string; name?: string; state?: string }>): string {
  return `paxos machine cancel ${quoted(id ?? name ?? "--all")}${state ? ` --state ${state}` : ""}`;
}

/** Returns the advice for a key or prefix that `--repair` cannot change; `null` if it may be an item's. */
export function adviceForInternalKey(key: string, isPrefix: boolean): string | null {
  if (isRecurrenceKey(key)) return "to end a recurring command, remove it from `recurring`, and deploy that file";
  if (key === FAILED_PREFIX || key === DROPPED_KEY) {
    return `to cancel all failed timers, and also all failed actions and their results: ${cancel({ state: "failed" })}`;
  }
  if (key.startsWith(QUEUE_PREFIX.slice(0, -1)) || key.startsWith(ACTION_PREFIX.slice(0, -1))) {
    return adviceForActions(key, isPrefix);
  }
  if (key.startsWith(KEPT_PREFIX) && key !== KEPT_PREFIX && !isPrefix) {
    return `to discard this result of an action, which will not run again: ${
      cancel({ id: key.slice(KEPT_PREFIX.length) })
    }`;
  }
  const folder = [TIMER_PREFIX, FAILED_PREFIX].find((prefix) => key.startsWith(prefix) && key !== prefix);
  if (folder !== undefined && !isPrefix) return `to cancel this timer: ${cancel({ id: key.slice(folder.length) })}`;
  const state = key.startsWith(`${ALL_TIMERS}_`) ? "failed" : "pending";
  if (key.startsWith(ALL_TIMERS)) return `to cancel a command's ${state} timers: ${cancel({ name: "COMMAND", state })}`;
  const isInternal = key.startsWith(`${MACHINE_PREFIX}.`) || (key === MACHINE_PREFIX && !isPrefix);
  return isInternal ? "the nodes maintain this key themselves, and only a restore replaces it" : null;
}

function adviceForActions(key: string, isPrefix: boolean): string {
  const [name, queue, , id] = key.startsWith(QUEUE_PREFIX)
    ? key.slice(QUEUE_PREFIX.length).split("/")
    : ["", "", "", key.slice(ACTION_PREFIX.length)];
  if (id && !isPrefix) return `to cancel this action: ${cancel({ id })}`;
  // The other queues do not correspond to the states that `.timers.cancel` selects by.
  const [state, which] = queue === "failed"
    ? ["failed", "the failed actions of a name"]
    : ["all", "all actions of a name, in any state"];
  return `to cancel ${which}: ${cancel({ name: name || "ACTION", state })}`;
}

/** Returns a sentence that names the key that was probably meant instead of this missing one, or `null`. */
export async function likelyKeyHint(client: PaxosClient, key: string, call: CallOptions): Promise<string | null> {
  const [collection, id] = itemAt(key);
  if (collection === "") return null;
  const literal = tryParse(id) ?? (isEncoded(id) ? null : id);
  const texts = id.replace(/^\[|[\]!]$/g, "").split(/, ?|[/!:]/).map((part) => part.replace(/^#[a-z]?|^'|'$/g, ""));
  const parts = texts.map((text) => /^-?\d+$/.test(text) ? Number(text) : text);
  let hint: string | null = null;
  for (const meant of new Set([literal, id, ...parts.length === 1 ? [...parts, ...texts] : [], parts, texts])) {
    const other = key.slice(0, key.length - id.length) + (ignoreErrors(() => encodeKey(meant)) ?? id);
    if (other === key || keyError(other) !== null) continue;
    const found = await client.kv.get(other, call);
    const item = `item ${JSON.stringify(meant)}`;
    if (found.outcome === "value" && found.entry) return `you may mean the existing ${item}, at ${quoted(other)}`;
    // The other readings are too speculative to name unless they exist.
    if (meant === literal) hint = `the ${item} would be at ${quoted(other)}`;
    if (found.outcome !== "value") break;
  }
  return hint;
}
