// State files of format 1, which commit 8854041 wrote. They are in the state directory itself, because clusters had no names.
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import type { Entry, SessionTag } from "../node/entry.ts";
import { encodeState, type NodeState, type Owner } from "../node/node_state.ts";
import type { SessionState } from "../node/state/sessions.ts";
import type { NamedValue } from "../node/state/values.ts";
import type { ProposalId } from "../paxos/proposal_id.ts";
import { exists, type Machine, makeDirectory, step, syncDirectory } from "./atomic_file.ts";
import { dirname, join } from "../platform/paths.ts";
import { REAL_MACHINE, StateStore } from "./state_store.ts";

/** Names what format 1 did not have, in the same way on every node: memories, and sessions of updates without one. */
const MARK = "format-1";

type Id = readonly [number: number, node: string] | null;

/** The content of a file. */
interface Format1 {
  readonly uid: string;
  readonly nodes: readonly string[];
  readonly instance_number: number;
  readonly current_value: string | null;
  readonly value_instance: number | null;
  readonly promised_id: Id;
  readonly accepted_id: Id;
  readonly accepted_value: string | null;
  readonly watermark: number;
  readonly sessions: readonly [openedAt: number, id: string, sequence: number, applied: boolean, at: number][] | null;
  readonly lease_window_ms?: number;
  /** The node had lost its state, and had no vote yet. */
  readonly abstains_through?: number;
}

interface Update {
  readonly value: string;
  readonly session?: SessionTag;
  readonly expect?: string | null;
  readonly expect_instance?: number;
}

/**
 * Converts a file of format 1 in its place, and then moves it to `path`. `fresh` is the state of a node without a file.
 *
 * It does nothing if the node has already run at `path`, because its promises there are newer. Returns why a file is not used, or `null`.
 */
export function upgradeFormat1(
  stateDir: string,
  path: string,
  owner: Owner,
  fresh: NodeState,
  machine: Machine = REAL_MACHINE,
): string | null {
  const old = join(stateDir, `${owner.name}.json`);
  if (exists(machine, path.replace(/json$/, "lock")) || !exists(machine, old)) return null;
  // The old program holds the same lock while it runs.
  const store = StateStore.open(old, machine);
  try {
    const text = textOf(step("read", old, () => machine.files.readFileSync(old)));
    if (text === null) {
      // A crash may have left the converted file here. Any other one belongs to somebody else.
      const { cluster, node } = JSON.parse(store.load() ?? "{}");
      if (cluster !== owner.cluster || node !== owner.name) return null;
    } else {
      const content: Format1 = JSON.parse(text);
      const configured = fresh.snapshot.members.members.map(({ name }) => name);
      if (content.uid !== owner.name || !content.nodes.every((name) => configured.includes(name))) {
        return `the state in ${old} is not used: it belongs to node ${content.uid} of ${content.nodes.join(", ")}, ` +
          `and the configuration names ${configured.join(", ")}`;
      }
      store.save(encodeState(convert(content, fresh), owner));
    }
    makeDirectory(machine, dirname(path));
    step("move", old, () => machine.files.renameSync(old, path));
    syncDirectory(machine, dirname(path));
    syncDirectory(machine, stateDir);
    return null;
  } finally {
    store.close();
  }
}

/** Returns the length of the lease in a whole file of this format; `null` if the node has no such file. */
export function leaseWindowOfFormat1(stateDir: string, name: string): number | null {
  try {
    const content: Format1 | null = JSON.parse(textOf(Deno.readFileSync(join(stateDir, `${name}.json`))) ?? "null");
    return content?.uid === name ? content.lease_window_ms ?? 0 : null;
  } catch {
    return null;
  }
}

/** Returns the content if the file has this format and is whole. */
function textOf(bytes: Uint8Array): string | null {
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
  const isWhole = (text: string) => {
    const [seal, sum] = /,"checksum":"([0-9a-f]{8})"\}\n$/.exec(text) ?? [];
    return seal !== undefined && checksum(text.slice(0, -seal.length)) === sum;
  };
  if (isWhole(text)) return text;
  // While the node ran, the file had two slots, and the newest whole one counts.
  const slots = [bytes.subarray(0, bytes.length / 2), bytes.subarray(bytes.length / 2)].flatMap((slot) => {
    const [header, save, length] = /^\{"save":(\d+),"bytes":(\d+),"checksum":"[0-9a-f]{8}"\}\n/.exec(
      new TextDecoder().decode(slot.subarray(0, 80)),
    ) ?? [];
    if (header === undefined) return [];
    const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(
      slot.subarray(header.length, header.length + Number(length)),
    );
    return isWhole(text) ? [{ save: Number(save), text }] : [];
  });
  const [newest, other = newest] = slots.toSorted((a, b) => b.save - a.save);
  // No crash leaves two saves that do not follow each other.
  return newest === undefined || newest.save - other!.save > 1 ? null : newest.text;
}

function checksum(text: string): string {
  return crc32(Buffer.from(text, "utf16le")).toString(16).padStart(8, "0");
}

function convert(old: Format1, fresh: NodeState): NodeState {
  const instanceNumber = old.instance_number;
  // A cluster in which nothing has happened is founded anew. A node that has voted may not have heard of the first decision.
  const isFounded = instanceNumber > 0 || old.promised_id !== null;
  // A node that had no vote asks the others for a seat.
  const isMember = isFounded && old.abstains_through === undefined;
  // A lease belongs to a memory, so no two nodes may have the same.
  const memoryOf = (name: string) => `${MARK}-${old.nodes.toSorted().indexOf(name)}`;
  const members = fresh.snapshot.members.members.filter(({ name }) => old.nodes.includes(name));
  const sessions = (old.sessions ?? []).map(([openedAt, id, sequence, applied, at]): SessionState => [
    ...[openedAt, id, sequence] as const,
    ...[at, applied] as const,
  ]);
  const value = old.current_value;
  const values: NamedValue[] = value === null ? [] : [["", value, old.value_instance ?? instanceNumber - 1]];
  return {
    ...fresh,
    ...(isMember && { memory: memoryOf(old.uid), wasMember: true }),
    instanceNumber,
    snapshot: {
      ...fresh.snapshot,
      ...(isFounded && {
        members: { members: members.map((member) => ({ ...member, memory: memoryOf(member.name) })), removed: [] },
      }),
      sessions,
      watermark: old.watermark,
      machine: values,
    },
    acceptor: {
      promisedId: proposalId(old.promised_id),
      acceptedId: proposalId(old.accepted_id),
      acceptedValue: old.accepted_value === null ? null : entryOf(old.accepted_value, instanceNumber),
    },
    leaseWindowMs: old.lease_window_ms ?? 0,
  };
}

function proposalId(id: Id): ProposalId | null {
  return id && { number: id[0], node: id[1] };
}

/** An instance chose a text: a value, a list of updates, or a pair of a master and one of these. */
function entryOf(text: string, instanceNumber: number): Entry {
  const json = parse(text);
  if (Array.isArray(json) && json.length === 2) {
    const [master, content] = json;
    // The master of the old program is gone.
    if (typeof master === "string" && content === null) return {};
    if (master === null && typeof content === "string") return { updates: updatesOf(content, instanceNumber) };
  }
  return { updates: updatesOf(text, instanceNumber) };
}

function updatesOf(text: string, instanceNumber: number): NonNullable<Entry["updates"]> {
  const json = parse(text);
  const updates = json?.paxos === 1 && json.updates || [{ value: text }];
  return updates.map(({ value, session, expect, expect_instance: expectInstance }, index) => ({
    value,
    // An update without a session was applied once. Its new session is the same on every node.
    session: session ?? [instanceNumber, MARK, index + 1],
    ...(expect !== undefined && { expect }),
    ...(expectInstance !== undefined && { expectInstance }),
  }));
}

function parse(text: string): { readonly paxos?: unknown; readonly updates?: readonly Update[] } | null {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
