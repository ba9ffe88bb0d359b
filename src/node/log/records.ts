// The record that a save appends to the journal.
import { entryJson } from "../../protocol/wire/datagram.ts";
import type { Entry } from "../../store/entry.ts";
import type { Digest } from "../../store/rows/changes.ts";
import type { Snapshot } from "../../store/snapshot.ts";
import type { AcceptorState } from "../../paxos/instance/acceptor.ts";
import type { NodeState } from "../node_state.ts";
import type { JournalId, Series } from "./files.ts";

/** Stands for the accepted value of the previous save, so that an entry is written only once. */
const PREVIOUS_VOTE = "previous vote";

type StoredEntry = Entry | typeof PREVIOUS_VOTE;

/** How the replicated state has advanced since the previous save. */
export type Progress<E = Entry> =
  /** By these entries, one for each instance. */
  | { readonly chosen: readonly E[] }
  /** In any other way, as by a peer's snapshot. */
  | { readonly snapshot: Snapshot; readonly changes: Series };

export type SaveRecord<E = Entry> = Progress<E> & {
  /** All fields of the state besides these two. */
  readonly state: Omit<NodeState, "snapshot" | "acceptor">;
  readonly acceptor: AcceptorState<E>;
  /** The digest of the store, which shows whether the replay is right. */
  readonly digest: Digest;
  /** Ends this journal, and names the next. */
  readonly next?: JournalId;
};

/**
 * Returns whether a record may just list an entry. The few others are saved as their effect, so that the members and
 * the instance can be read without the store, and so that replay depends on nothing but the stored state.
 */
export function isReplayable(entry: Entry, instanceNumber: number): boolean {
  return instanceNumber > 0 && (entry.members ?? entry.clusterId ?? entry.version ?? entry.skipTo) === undefined;
}

/** Entries keep the text in which they were sent, so none is encoded again. */
export function encodeRecord(
  saved: NodeState,
  progress: Progress,
  previousVote: Entry | null,
  next?: JournalId,
): string {
  const { snapshot: { digest }, acceptor: { promisedId, acceptedId, acceptedValue }, ...state } = saved;
  const previous = previousVote && entryJson(previousVote);
  const encode = (entry: Entry): string => entryJson(entry) === previous ? `"${PREVIOUS_VOTE}"` : entryJson(entry);
  const fields = (object: object): string => JSON.stringify(object).slice(1, -1);
  const advance = "chosen" in progress ? `"chosen":[${progress.chosen.map(encode).join(",")}]` : fields(progress);
  const acceptor = `{${fields({ promisedId, acceptedId })},"acceptedValue":${acceptedValue && encode(acceptedValue)}}`;
  return `{${advance},"acceptor":${acceptor},${fields({ state, digest, next })}}`;
}

export function decodeRecord(text: string, previousVote: Entry | null): SaveRecord {
  const record: SaveRecord<StoredEntry> = JSON.parse(text);
  const decode = (entry: StoredEntry | null): Entry => entry === PREVIOUS_VOTE ? previousVote! : entry!;
  const acceptor = { ...record.acceptor, acceptedValue: decode(record.acceptor.acceptedValue) };
  return "chosen" in record ? { ...record, acceptor, chosen: record.chosen.map(decode) } : { ...record, acceptor };
}
