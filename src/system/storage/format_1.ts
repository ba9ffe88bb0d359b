// Migrates state files of format 1, which predates release 0.1. They are directly in the state directory, because
// clusters had no names.
import { Buffer } from "node:buffer";
import { ignoreErrors } from "../platform/errors.ts";
import type { Entry, SessionTag } from "../../node/state/entry.ts";
import { Members } from "../../node/state/members.ts";
import { encodeState, type NodeState, type Owner } from "../../node/replica/node_state.ts";
import type { SessionState } from "../../node/state/sessions.ts";
import { tryParse } from "../../node/state/json.ts";
import type { NamedValue } from "../../node/state/values.ts";
import type { ProposalId } from "../../paxos/instance/proposal_id.ts";
import { exists, type Machine, makeDirectory, step, syncDirectory } from "./atomic_file.ts";
import { dirname, join } from "../platform/paths.ts";
import { checksumOf } from "./segment_format.ts";
import { REAL_HOST, StateStore } from "./state_store.ts";

/** Used to derive the storage IDs and session IDs that format 1 lacked, identically on every node. */
const ID_PREFIX = "format-1";

type Id = readonly [number: number, node: string] | null;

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
  /** Set if the node had lost its state and was not voting again yet. */
  readonly abstains_through?: number;
}

interface Update {
  readonly value: string;
  readonly session?: SessionTag;
  readonly expect?: string | null;
  readonly expect_instance?: number;
}

/** Returns the file that the node's next start would convert and move to `path`; `null` if there is none. */
export function pathToUpgrade(
  stateDir: string,
  path: string,
  name: string,
  machine: Machine = REAL_HOST,
): string | null {
  const old = join(stateDir, `${name}.json`);
  return exists(machine, path.replace(/json$/, "lock")) || !exists(machine, old) ? null : old;
}

/**
 * Converts a format 1 file in place, then moves it to `path`. `fresh` is the state of a new node. Does nothing if the
 * node has already run at `path`, because its promises there are newer. Returns a warning if the file belongs to
 * another cluster.
 */
export function upgradeFormat1(
  stateDir: string,
  path: string,
  owner: Owner,
  fresh: NodeState,
  machine: Machine = REAL_HOST,
): string | null {
  const old = pathToUpgrade(stateDir, path, owner.name, machine);
  if (old === null) return null;
  // The old program holds the same lock while it runs.
  const store = StateStore.open(old, machine);
  try {
    const content = parse(step("read", old, () => machine.files.readFileSync(old)));
    if (content === null) {
      // A crash may have left the file converted but not yet moved. Leave other owners' files alone.
      const { cluster, node } = JSON.parse(store.load() ?? "{}");
      if (cluster !== owner.cluster || node !== owner.name) return null;
    } else {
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

/**
 * Converts an intact format 1 file without a configuration, so its members have no addresses. Returns `null` for other
 * content.
 */
export function readFormat1(bytes: Uint8Array): { name: string; state: NodeState } | null {
  const content = parse(bytes);
  if (content === null) return null;
  const members = new Members(new Map(content.nodes.map((name) => [name, ""]))).save();
  const snapshot = { members, sessions: [], watermark: -1, machine: [] };
  return { name: content.uid, state: convert(content, { memory: ID_PREFIX, wasMember: false, snapshot }) };
}

/** Returns the lease window in the node's format 1 file; `null` if there is no intact one. */
export function leaseWindowOfFormat1(stateDir: string, name: string): number | null {
  const content = ignoreErrors(() => parse(REAL_HOST.files.readFileSync(join(stateDir, `${name}.json`))));
  return content?.uid === name ? content.lease_window_ms ?? 0 : null;
}

/** Returns the content of an intact format 1 file; otherwise `null`. */
function parse(bytes: Uint8Array): Format1 | null {
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  const text = decoder.decode(bytes);
  const isIntact = (text: string) => {
    const [trailer, sum] = /,"checksum":"([0-9a-f]{8})"\}\n$/.exec(text) ?? [];
    return trailer !== undefined && checksumOf(Buffer.from(text.slice(0, -trailer.length), "utf16le")) === sum;
  };
  if (isIntact(text)) return JSON.parse(text);
  // A node that was killed left two slots, and the newest intact one wins. A truncated file has no slot boundary in its
  // middle.
  const middle = bytes.length / 2;
  const boundary = new TextDecoder().decode(bytes.subarray(middle - 1, middle + 8));
  if (!Number.isInteger(Math.log2(middle)) || !/^\n|\{"save":$/.test(boundary)) return null;
  const slots = [bytes.subarray(0, bytes.length / 2), bytes.subarray(bytes.length / 2)].flatMap((slot) => {
    const [header, save, length] = /^\{"save":(\d+),"bytes":(\d+),"checksum":"[0-9a-f]{8}"\}\n/.exec(
      new TextDecoder().decode(slot.subarray(0, 80)),
    ) ?? [];
    if (header === undefined) return [];
    const text = decoder.decode(slot.subarray(header.length, header.length + Number(length)));
    return isIntact(text) ? [{ save: Number(save), text }] : [];
  });
  const [newest, other = newest] = slots.toSorted((a, b) => b.save - a.save);
  // A crash cannot leave non-consecutive saves, so a gap means corruption.
  return newest === undefined || newest.save - other!.save > 1 ? null : JSON.parse(newest.text);
}

function convert(old: Format1, fresh: Pick<NodeState, "memory" | "wasMember" | "snapshot">): NodeState {
  const instanceNumber = old.instance_number;
  // An unused cluster bootstraps again. A promise counts as use, because the node may have missed the first decision.
  const isBootstrapped = instanceNumber > 0 || old.promised_id !== null;
  // A node that was not voting must be readmitted.
  const isMember = isBootstrapped && old.abstains_through === undefined;
  // Leases are tied to storage IDs, so each node needs a distinct one.
  const storageIdOf = (name: string) => `${ID_PREFIX}-${old.nodes.toSorted().indexOf(name)}`;
  const members = fresh.snapshot.members.members.filter(({ name }) => old.nodes.includes(name));
  const sessions = (old.sessions ?? [])
    .map(([openedAt, id, sequence, applied, at]): SessionState => [openedAt, id, sequence, at, applied]);
  const value = old.current_value;
  const values: NamedValue[] = value === null ? [] : [["", value, old.value_instance ?? instanceNumber - 1]];
  return {
    ...fresh,
    ...(isMember && { memory: storageIdOf(old.uid), wasMember: true }),
    instanceNumber,
    snapshot: {
      ...fresh.snapshot,
      ...(isBootstrapped && {
        members: { members: members.map((member) => ({ ...member, memory: storageIdOf(member.name) })), removed: [] },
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

/** Converts a format 1 proposal: a bare value, a list of updates, or a `[master, content]` pair. */
function entryOf(text: string, instanceNumber: number): Entry {
  const json = tryParse(text);
  if (Array.isArray(json) && json.length === 2) {
    const [master, content] = json;
    // A lease request is obsolete after the upgrade, so it becomes a no-op.
    if (typeof master === "string" && content === null) return {};
    if (master === null && typeof content === "string") return { updates: updatesOf(content, instanceNumber) };
  }
  return { updates: updatesOf(text, instanceNumber) };
}

function updatesOf(text: string, instanceNumber: number): NonNullable<Entry["updates"]> {
  const json = tryParse(text) as { readonly paxos?: unknown; readonly updates?: readonly Update[] } | null;
  const updates = json?.paxos === 1 && json.updates || [{ value: text }];
  return updates.map(({ value, session, expect, expect_instance: expectInstance }, index) => ({
    value,
    // An update without a session was applied once. Its new session is the same on every node.
    session: session ?? [instanceNumber, ID_PREFIX, index + 1],
    ...(expect !== undefined && { expect }),
    ...(expectInstance !== undefined && { expectInstance }),
  }));
}
