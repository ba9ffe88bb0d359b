// Reads a state from its checkpoint and its journals. Everything here throws `StateDamage`, and changes no file.
import { ChainState } from "../../store/chain_state.ts";
import { Members } from "../../store/members.ts";
import { type Change, type Digest, weightOf } from "../../store/rows/changes.ts";
import { Contents } from "../../store/rows/contents.ts";
import { MISSING, type Summary } from "../../store/snapshot.ts";
import { type NodeState, StateDamage } from "../node_state.ts";
import {
  type JournalId,
  journalName,
  type LogReader,
  type LogState,
  type Position,
  segmentNames,
  type Series,
} from "./files.ts";
import { decodeRecord, type SaveRecord } from "./records.ts";

/** What a checkpoint and its journals hold. */
export interface Stored {
  /** The last saved state. */
  readonly state: NodeState;
  /** The files that it needs. */
  readonly names: readonly string[];
  /** Its journals in order, each with the position where it ends. */
  readonly journals: readonly (readonly [journal: JournalId, end: Position])[];
}

/**
 * Reads the journals, but not the store. The state has the last instance, vote, members and digest, but the rest of its
 * snapshot may be older. `onRecord` gets each record with the state before it.
 */
export function readJournals(
  checkpoint: NodeState,
  files: Pick<LogReader, "readJournal">,
  onRecord: (record: SaveRecord, before: NodeState) => void = () => {},
): Stored {
  const log = logOf(checkpoint);
  const names = log === undefined ? [] : segmentNames(log);
  const journals: [JournalId, Position][] = [];
  let state = checkpoint;
  for (let next = log?.journal; next !== undefined;) {
    const journal: JournalId = next;
    next = undefined;
    names.push(journalName(journal));
    const end = files.readJournal(log!.directory, journal, (text) => {
      const record = decodeRecord(text, state.acceptor.acceptedValue);
      onRecord(record, state);
      if ("changes" in record) names.push(...segmentNames(record.changes));
      const snapshot = "snapshot" in record ? record.snapshot : { ...state.snapshot, digest: record.digest };
      state = { ...record.state, acceptor: record.acceptor, snapshot, log: log! };
      next = record.next;
    });
    journals.push([journal, end]);
  }
  return { state, names, journals };
}

/**
 * Reads the whole state, for `restore`. No code of a user runs, because entries have the outputs of their commands.
 * `chain` applies them, and must have the limits of the node that has saved them.
 */
export function loadState(
  checkpoint: NodeState,
  files: LogReader,
  chain: ChainState = new ChainState(new Members([])),
): Stored & { readonly checkpointWeight: number } {
  const log = logOf(checkpoint);
  if (log === undefined) return { ...readJournals(checkpoint, files), checkpointWeight: 0 };
  const { digest, runs } = checkpoint.snapshot;
  const contents = new Contents();
  contents.history.covers(log.historyFrom);
  contents.load(digest!.bytes, (replay) => readSeries(log, log, files, contents, replay));
  checkDigest(contents, digest!, "segments have");
  const checkpointWeight = contents.weight;
  const withContents = (snapshot: Summary): Summary => ({ ...snapshot, [MISSING]: contents });
  chain.runs = runs;
  chain.restore(withContents(checkpoint.snapshot));
  const stored = readJournals(checkpoint, files, (record, { instanceNumber }) => {
    if ("chosen" in record) return record.chosen.forEach((entry, index) => chain.apply(entry, instanceNumber + index));
    readSeries(record.changes, log, files, contents, (changes) => contents.replay(changes));
    chain.runs = record.snapshot.runs;
    chain.restore(withContents(record.snapshot));
  });
  const { log: _, ...state } = stored.state;
  checkDigest(contents, state.snapshot.digest!, "journal gives");
  return { ...stored, state: { ...state, snapshot: withContents(chain.summary()) }, checkpointWeight };
}

function readSeries(
  series: Series,
  { directory, historyFrom }: LogState,
  files: Pick<LogReader, "read">,
  contents: Contents,
  replay: (changes: readonly Change[]) => void,
): void {
  const add = (records: Series["tail"], weights: readonly number[] = []) =>
    records.forEach((record, index) => {
      replay(record[1]);
      if (record[0] >= historyFrom) contents.record(record, weights[index] ?? weightOf(record[1]), true);
    });
  for (const name of segmentNames(series)) {
    const { changes, weights, page } = files.read(directory, name);
    add(changes, weights);
    replay(page.rows);
    replay(page.leases);
  }
  add(series.tail);
}

function checkDigest({ digest: found }: Contents, expected: Digest, subject: string): void {
  if (found.sum === expected.sum) return;
  const counts = `${found.keys} of ${expected.keys}`;
  throw new StateDamage("damaged", `its ${subject} other keys than it was saved with (${counts})`);
}

/** A state has either all its keys, or a digest and a log. */
function logOf({ log, snapshot }: NodeState): LogState | undefined {
  if (log === undefined && (snapshot.digest === undefined || MISSING in snapshot)) return undefined;
  const { directory, generation, first, next, historyFrom, tail } = log ?? {};
  const isWhole = typeof directory === "string" && Array.isArray(tail) &&
    [generation, first, next, historyFrom, snapshot.digest?.bytes].every(Number.isSafeInteger);
  if (!isWhole) throw new StateDamage("damaged", "it neither has its keys nor says where they are");
  return log;
}
