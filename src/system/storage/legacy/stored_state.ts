// The content of a state file of any release, with the fields that the core does not know.
import type { ProposalId } from "../../../paxos/instance/proposal_id.ts";
import type { NodeState, Owner } from "../../../node/node_state.ts";
import { isCommand } from "../../../machine/run/call.ts";
import type { Operation } from "../../../store/operations.ts";
import type { OldEntry, OldOutput } from "../../../node/old_vote.ts";
import type { Snapshot } from "../../../store/snapshot.ts";

/** The protocol version of release 0.9. A node converts its votes by itself. */
export const VERSION_OF_0_9 = 8;

export interface StoredSnapshot extends Omit<Snapshot, "version" | "machine" | "quota" | "clusterId"> {
  /** The protocol version. Absent for version 1, which every release up to 0.9 also used for its first entry. */
  readonly version?: number;
  /** The rows, unless the state has a log, or whatever the `save` of a class or an `initial` machine has returned. */
  readonly machine: unknown;
  /** Absent before version 4, and for a machine that saved its own state. */
  readonly quota?: number;
  /** Absent before version 3. */
  readonly clusterId?: string;
  /** Set under version 3 by a subclass of `Values` that overrode more than `refusal`. */
  readonly customValues?: boolean;
}

export interface StoredEntry extends Omit<OldEntry, "outputs"> {
  /** Only this release writes them, in place of updates and outputs. */
  readonly operations?: readonly Operation[];
  /** A `patch` changed the JSON of an `initial` machine. */
  readonly outputs?: readonly (OldOutput & { readonly patch?: unknown } | null)[];
  /** The version to which the entry upgraded a machine with `previous`. */
  readonly machineVersion?: number;
}

export interface StoredState extends Omit<NodeState, "snapshot" | "acceptor"> {
  readonly snapshot: StoredSnapshot;
  readonly acceptor: {
    readonly promisedId: ProposalId | null;
    readonly acceptedId: ProposalId | null;
    readonly acceptedValue: StoredEntry | null;
  };
}

export interface StoredFile {
  readonly state: StoredState;
  /** Format 1 records no cluster name, so that is empty unless the reader expected one. */
  readonly owner: Owner;
}

export function versionOf({ version = 1 }: StoredSnapshot): number {
  return version;
}

/** Returns why only the machine's old code can apply the entry; `null` if the entry states its effects. */
export function whyCodeIsNeeded({ runs }: StoredSnapshot, entry: StoredEntry): string | null {
  const { updates = [], outputs = [], machineVersion } = entry;
  if (machineVersion !== undefined) return `it upgrades the state machine to version ${machineVersion}`;
  if (outputs.some((output) => output?.patch !== undefined)) return "it changes the state of a machine with initial";
  // An output of `null` marks a duplicate, which no replica runs.
  const lacksOutput = runs !== undefined &&
    updates.some((update, at) => isCommand(update) && outputs[at] === undefined);
  return lacksOutput ? "it has commands without outputs, which every node had to run" : null;
}
