// Reads state files of format 1, which predates release 0.1. This module does no I/O.
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import type { SessionTag } from "../../../store/operations.ts";
import { tryParse } from "../../../common/json.ts";
import type { SessionState } from "../../../store/sessions.ts";
import type { ProposalId } from "../../../paxos/instance/proposal_id.ts";
import { join } from "../../platform/paths.ts";
import type { StoredEntry, StoredFile, StoredState } from "./stored_state.ts";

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

/** The files were directly in the state directory, because clusters had no names. */
export function format1Path(stateDir: string, name: string): string {
  return join(stateDir, `${name}.json`);
}

/** Returns the state in an intact format 1 file, whose members have no addresses; `null` for other content. */
export function readFormat1(bytes: Uint8Array, cluster: string): StoredFile | null {
  const content = parse(bytes);
  return content && { state: stateOf(content), owner: { name: content.uid, cluster } };
}

/** Returns the content of an intact format 1 file; otherwise `null`. */
function parse(bytes: Uint8Array): Format1 | null {
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  const text = decoder.decode(bytes);
  const isIntact = (text: string) => {
    const [trailer, sum] = /,"checksum":"([0-9a-f]{8})"\}\n$/.exec(text) ?? [];
    return trailer !== undefined &&
      crc32(Buffer.from(text.slice(0, -trailer.length), "utf16le")) === parseInt(sum!, 16);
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

function stateOf(old: Format1): StoredState {
  const instanceNumber = old.instance_number;
  // A node that was not voting had lost its promises, so its file must not count towards a majority.
  const wasMember = old.abstains_through === undefined;
  const storageIdOf = (name: string) => `${ID_PREFIX}-${old.nodes.toSorted().indexOf(name)}`;
  const members = old.nodes.toSorted().map((name) => ({ name, address: "", memory: storageIdOf(name), since: 0 }));
  const sessions = (old.sessions ?? [])
    .map(([openedAt, id, sequence, applied, at]): SessionState => [openedAt, id, sequence, at, applied]);
  const value = old.current_value;
  const rows = value === null ? [] : [["", value, old.value_instance ?? instanceNumber - 1]];
  return {
    memory: wasMember ? storageIdOf(old.uid) : ID_PREFIX,
    wasMember,
    instanceNumber,
    snapshot: { members: { members, removed: [] }, sessions, watermark: old.watermark, machine: rows },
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
function entryOf(text: string, instanceNumber: number): StoredEntry {
  const json = tryParse(text);
  if (Array.isArray(json) && json.length === 2) {
    const [master, content] = json;
    // A lease request is obsolete after the upgrade, so it becomes a no-op.
    if (typeof master === "string" && content === null) return {};
    if (master === null && typeof content === "string") return { updates: updatesOf(content, instanceNumber) };
  }
  return { updates: updatesOf(text, instanceNumber) };
}

function updatesOf(text: string, instanceNumber: number): NonNullable<StoredEntry["updates"]> {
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
