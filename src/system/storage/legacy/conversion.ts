// Turns the newest stored state and its vote into a state of this program. One process does that for the whole cluster,
// and the other nodes copy the result, so the replicas cannot diverge.
import { instanceAfter } from "../../../protocol/instance_numbers.ts";
import { PROTOCOL_VERSION } from "../../../store/protocol_version.ts";
import { loadState } from "../../../node/log/replay.ts";
import { segmentsOfStore } from "../../../node/log/segment_source.ts";
import { type LogReader, segmentNames } from "../../../node/log/files.ts";
import type { NodeState } from "../../../node/node_state.ts";
import { DEFAULT_SIZES } from "../../../node/sizes.ts";
import { MachineState } from "../../../machine/run/machine_state.ts";
import type { Replicable } from "../../../machine/program.ts";
import { convertVote, type OldEntry } from "../../../node/old_vote.ts";
import { DEFAULT_QUOTA_BYTES } from "../../../store/limits.ts";
import { MACHINE_PREFIX } from "../../../machine/machine_keys.ts";
import { Members } from "../../../store/members.ts";
import type { Snapshot } from "../../../store/snapshot.ts";
import type { Contents } from "../../../store/rows/contents.ts";
import { withValue } from "../../../store/rows/row.ts";
import type { Row } from "../../../store/steps.ts";
import { ConfigurationError } from "../../platform/errors.ts";
import type { Survivor } from "../recovery.ts";
import { TRANSACTIONS, whyEffectIsUnknown } from "./old_rules.ts";
import { checkName, isOpaque, type NextMachine, partsOf, storeOpaque } from "./opaque_state.ts";
import { hasStoredIndexes, withoutStoredIndexes } from "./stored_indexes.ts";
import { type StoredEntry, type StoredState, versionOf } from "./stored_state.ts";

export interface ConversionOptions {
  /** Returns an empty machine of this name. It is enough, because outputs are applied without the user's code. */
  readonly emptyMachine: (name: string) => Replicable;
  readonly next?: NextMachine | undefined;
  /** Whether a vote with an unknown effect is stored under a key. Otherwise it stops the conversion. */
  readonly keepsVote?: boolean;
  /** Holds a machine's actions and timers. It is called with `mustHold`, and if the vote is kept and so is lost. */
  readonly holdWork?: (state: MachineState) => void;
  readonly mustHold?: boolean;
}

export interface Conversion extends Survivor {
  /** Whether the updates of the vote were applied. */
  readonly hasAppliedVote: boolean;
  /** The prefix of the keys whose values, joined, are the JSON of a vote that was not applied. */
  readonly keptVote?: string;
  /** Whether the state of an older kind of machine is now in a collection. */
  readonly wasOpaque: boolean;
}

/**
 * Returns the state after the vote, which is applied in its own instance, so that its revisions are those that clients
 * have seen. The caller must have replayed any journal. Changes no file. Throws `StateDamage`, or a
 * `ConfigurationError` in place of any guess.
 */
export function convert(
  stored: StoredState,
  vote: StoredEntry | null,
  files: LogReader,
  { emptyMachine, next, keepsVote = false, holdWork, mustHold = false }: ConversionOptions,
): Conversion {
  const { instanceNumber, snapshot: old, log, predecessors = [] } = stored;
  const opaque = isOpaque(old, next) ? storeOpaque(old, next) : null;
  if (opaque === null && next !== undefined) checkName(next, old.runs?.name);
  const { customValues: _, runs: oldRuns, ...fields } = old;
  // Without the next machine, an opaque state opens as plain keys.
  const runs = opaque === null ? oldRuns : next && opaque.runs;
  const clusterId = old.clusterId ?? vote?.clusterId;
  const snapshot = {
    ...fields,
    version: PROTOCOL_VERSION,
    quota: old.quota ?? DEFAULT_QUOTA_BYTES,
    ...(clusterId !== undefined && { clusterId }),
    ...(runs !== undefined && { runs }),
    ...(opaque !== null && { machine: opaque.pairs.map(([key, value]): Row => [key, value, instanceNumber]) }),
  } as Snapshot;
  const common = {
    instanceNumber: vote === null ? instanceNumber : instanceAfter(vote, instanceNumber),
    predecessors,
    wasOpaque: opaque !== null,
    hasAppliedVote: false,
  };
  const hasUpdates = (vote?.updates ?? vote?.operations ?? []).length > 0;
  const isBinding = hasUpdates || vote?.machineVersion !== undefined;
  const entry = isBinding || vote?.expired !== undefined ? vote : null;
  // A large store that needs no change is copied one segment at a time.
  if (log !== undefined && entry === null && !(runs !== undefined && (mustHold || hasStoredIndexes(log, files)))) {
    const segments = () => segmentNames(log).values().map((name) => files.read(log.directory, name));
    return { ...common, snapshot, log, segments };
  }

  const state = new MachineState(new Members([]), runs && emptyMachine(runs.name));
  state.restore(loadState({ ...stored, snapshot } as NodeState, files).state.snapshot);
  const contents = state.contents!;
  let keptVote: string | undefined;
  let hasAppliedVote = false;
  if (entry !== null) {
    const reason = opaque === null
      ? whyEffectIsUnknown(old, contents, entry)
      : "only the code of the old state machine can apply it";
    if (reason === null) {
      applyVote(state, stored, entry);
      hasAppliedVote = hasUpdates;
    } else if (isBinding) {
      if (!keepsVote) throw unknownVote(instanceNumber, reason);
      keptVote = keepVote(contents, entry, instanceNumber);
    }
  }
  if (runs !== undefined) dropStoredIndexes(contents, instanceNumber);
  if (runs !== undefined && (mustHold || keptVote !== undefined)) holdWork?.(state);
  const segments = Array.from(segmentsOfStore(contents, [], 2 * DEFAULT_SIZES.segment), ([segment]) => segment);
  return {
    ...common,
    hasAppliedVote,
    ...(keptVote !== undefined && { keptVote }),
    snapshot: {
      ...state.summary(),
      version: PROTOCOL_VERSION,
      ...(runs !== undefined && { runs }),
      digest: contents.digest,
    },
    log: { generation: 1, first: 0, next: segments.length, tail: [] },
    segments: () => segments,
  };
}

/** The new cluster has other members and no master, so only the parts that change the data are applied. */
function applyVote(state: MachineState, { instanceNumber, snapshot: old }: StoredState, vote: StoredEntry): void {
  const { idleUpTo, shortage, updates, outputs, operations, expired, now } = vote;
  const parts = { idleUpTo, shortage, updates, outputs, operations, expired, now } as OldEntry;
  const results = state.apply(convertVote(parts, state, instanceNumber), instanceNumber);
  // An instance cannot hold more changes, and leaves the rest pending. Without a quota there was no such limit.
  if (old.quota === undefined && results.length < (updates?.length ?? 0)) {
    throw new ConfigurationError(
      `The vote in instance ${instanceNumber} has more changes than an instance can hold now. ${LET_IT_DECIDE}.`,
    );
  }
  // These versions had one revision for a whole instance, and none for the creation of a key.
  if (versionOf(old) >= TRANSACTIONS) return;
  const contents = state.contents!;
  contents.replay(contents.rows.list.map(([key, value, writtenIn]): Row => [key, value, writtenIn]));
}

const LET_IT_DECIDE = "Start release 0.9 on the files of all nodes, with the old --node file if there was one, " +
  "wait until it answers a read, stop it with SIGTERM, and repeat this command";

function unknownVote(instanceNumber: number, reason: string): ConfigurationError {
  return new ConfigurationError(
    `Nothing was changed, because the effect of the vote in instance ${instanceNumber} is unknown: ${reason}. ` +
      `A client may have been told that it succeeded. ${LET_IT_DECIDE}. ` +
      "Or add --keep-vote, which stores the vote under a key without applying it.",
  );
}

function keepVote(contents: Contents, vote: StoredEntry, instanceNumber: number): string {
  const prefix = `unapplied-vote/${instanceNumber}/`;
  if (!contents.rows.withPrefix(prefix)[Symbol.iterator]().next().done) {
    throw new ConfigurationError(`Cannot keep the vote, because there are keys under ${prefix}. ${LET_IT_DECIDE}.`);
  }
  contents.replay(partsOf(JSON.stringify(vote)).map(([number, part]): Row => [prefix + number, part, instanceNumber]));
  return prefix;
}

function dropStoredIndexes(contents: Contents, instanceNumber: number): void {
  for (const row of [...contents.rows.withPrefix(`${MACHINE_PREFIX}.`)]) {
    const value = withoutStoredIndexes(row[0], row[1]);
    if (value !== row[1]) contents.replay([value === null ? [row[0], null, instanceNumber, 0] : withValue(row, value)]);
  }
}
