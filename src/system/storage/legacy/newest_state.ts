// Finds the newest state and the deciding vote among the files of stopped nodes, as a proposer would in phase 1.
//
// Let n be the highest instance. If the files are from a majority of its members, and n was chosen, then the vote with
// the highest proposal ID is its value. If they are also from a majority of the members after that vote, then n + 1 was
// not chosen, because no such majority has reached it. So no acknowledged write is missing.
import { compareProposalIds } from "../../../paxos/instance/proposal_id.ts";
import { Members } from "../../../store/members.ts";
import { ConfigurationError } from "../../platform/errors.ts";
import { isRows } from "./opaque_state.ts";
import type { StoredEntry, StoredFile, StoredState } from "./stored_state.ts";

type File = StoredFile & { readonly path: string };

export interface NewestState<F extends File> {
  /** A file with the highest instance. */
  readonly file: F;
  /** The vote with the highest proposal ID in that instance. */
  readonly vote: StoredEntry | null;
  /** The members whose files are missing or do not count, if the others are no majority. Otherwise it is empty. */
  readonly missing: readonly string[];
}

/** Orders states by instance and then by vote, the newest first. */
export function newestFirst({ state: a }: StoredFile, { state: b }: StoredFile): number {
  return b.instanceNumber - a.instanceNumber || compareProposalIds(b.acceptor.acceptedId, a.acceptor.acceptedId);
}

/** Needs at least one file. Throws a `ConfigurationError` if the files contradict each other. */
export function newestState<F extends File>(files: readonly F[]): NewestState<F> {
  const sorted = files.toSorted(newestFirst);
  // An outvoted state is used only if the operator offers nothing else.
  const file = sorted.find(isTrusted) ?? sorted[0]!;
  const { instanceNumber, snapshot } = file.state;
  const level = sorted.filter(({ state }) => state.instanceNumber === instanceNumber);
  const other = level.find((other) => isTrusted(other) && !isSameState(other.state, file.state));
  if (other !== undefined) {
    throw new ConfigurationError(
      `${file.path} and ${other.path} have different states in instance ${instanceNumber}. ` +
        "Name only the files whose state you want to keep with --from.",
    );
  }
  const vote = level[0]!.state.acceptor.acceptedValue;
  const members = new Members([]);
  members.restore(snapshot.members);
  const counted = sorted.filter(isTrusted);
  const missing = missingFrom(members, counted, instanceNumber);
  for (const change of vote?.members ?? []) members.apply(change, instanceNumber);
  return { file, vote, missing: [...new Set([...missing, ...missingFrom(members, counted, instanceNumber)])].sort() };
}

function isTrusted({ state }: StoredFile): boolean {
  return state.outvotedAt === undefined;
}

function missingFrom(members: Members, files: readonly StoredFile[], instanceNumber: number): string[] {
  const hasFile = (name: string) => {
    const { memory } = members.find(name)!;
    // Any storage ID may take an open seat, but only a promise shows that this one has. It may have replaced another.
    const holdsSeat = (state: StoredState) =>
      memory === null
        ? state.instanceNumber === instanceNumber && state.acceptor.promisedId !== null
        : state.memory === memory;
    return files.some(({ owner, state }) => owner.name === name && holdsSeat(state));
  };
  return members.hasQuorum(hasFile) ? [] : members.names.filter((name) => !hasFile(name));
}

function isSameState(a: StoredState, b: StoredState): boolean {
  const textOf = ({ snapshot: { clusterId, members, digest, machine } }: StoredState) => {
    const seats = members.members.map(({ name, memory }) => `${name} ${memory}`).sort();
    const content = isRows(machine) ? machine.map((row) => JSON.stringify(row)).sort() : machine;
    return JSON.stringify([clusterId, seats, digest?.sum, content]);
  };
  return textOf(a) === textOf(b);
}
