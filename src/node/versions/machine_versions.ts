import type { Snapshot } from "../state/chain_state.ts";
import type { Entry } from "../entry.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import type { PeerMessage } from "../messages.ts";
import type { NodeView } from "../node_view.ts";
import type { StatusResult } from "../requests.ts";
import { rulesOf } from "./rules.ts";
import { isOther, type MachineIdentity, type RunningMachine, USUAL_MACHINE } from "../state/state_machine.ts";
import type { Diagnostic } from "../diagnostic.ts";

/** What the versions of a machine need from their node. */
export interface MachineNode extends NodeView {
  /** Knows what the peers run. */
  readonly introductions: Heartbeats;
  /** Knows whether this node takes part. */
  readonly seat: { readonly hasVote: boolean };
  /** Proposes what waits, after all inputs at hand. */
  offerSoon(): void;
}

/**
 * Keeps nodes with different state machines apart, and gives the chain the next version of its machine as soon as every member has it. A node
 * that lacks the version of the chain ignores it, so it never applies an entry wrongly.
 */
export class MachineVersions {
  #trouble: string | null = null;
  #wasDue = false;
  #isOverdue = false;

  /** `node` is the node that runs the machine. */
  constructor(readonly node: MachineNode) {}

  /** Returns whether this memory of a node can run this version of the machine. `null` stands for any memory. */
  knows(name: string, memory: string | null, version: number = this.#current): boolean {
    const { introductions, state: { sessions: { identity } } } = this.node;
    const hello = introductions.of(name);
    if (hello === null || (memory !== null && memory !== hello.memory)) return version === identity.oldest;
    const theirs = hello.machine ?? USUAL_MACHINE;
    return !isOther(identity.name, theirs.name) && theirs.oldest <= version && version <= theirs.newest;
  }

  /** The members that are not known to have the next version of the machine. */
  get lacking(): readonly string[] {
    const { name: self, state: { members } } = this.node;
    const next = this.#current + 1;
    return members.names.filter((name) => name !== self && !this.knows(name, members.find(name)!.memory, next));
  }

  /** What the chain runs, for a status. */
  get report(): Pick<StatusResult, "machine"> {
    const { name, newest } = this.node.state.sessions.identity;
    if (name === USUAL_MACHINE.name) return {};
    const version = this.#current;
    const next = version < newest ? version + 1 : null;
    return { machine: { name, version, next, lacking: next === null ? [] : this.lacking } };
  }

  /** Adds the next version of the machine to an entry, if it is time. */
  addTo(entry: Entry | null): Entry | null {
    if ((entry === null && !this.#isOverdue) || !this.#isDue) return entry;
    // Whoever is admitted by the same entry must have it as well.
    const machineVersion = this.#current + 1;
    const areReady = (entry?.members ?? []).every((change) =>
      change.kind === "remove" || change.name === this.node.name ||
      this.knows(change.name, change.memory, machineVersion)
    );
    return areReady ? { ...entry, machineVersion } : entry;
  }

  /** A cluster in which nothing happens takes the version too, a little later. Call it regularly. */
  timePasses(): void {
    this.#isOverdue = this.#wasDue && this.#isDue;
    this.#wasDue = this.#isDue;
    if (this.#isOverdue) this.node.offerSoon();
  }

  /** Returns whether this node can apply what the message says. It ignores nodes with another machine. */
  understands(from: string, message: PeerMessage): boolean {
    const { name: self, introductions, state: { sessions: { identity } } } = this.node;
    if (from === self || message.type === "sync") return true;
    const hello = introductions.of(from);
    const theirs = hello === null ? null : hello.machine ?? USUAL_MACHINE;
    const trouble = theirs !== null && isOther(identity.name, theirs.name)
      ? `node ${from} runs ${inWords(theirs.name)}, and this node, ${self}, ${inWords(identity.name)}: ${
        advice(theirs.name)
      }`
      : message.type === "snapshot"
      ? this.refusalOf(message.snapshot)
      : this.#refusal(identity, { name: identity.name, version: entryIn(message)?.machineVersion ?? this.#current });
    if (trouble !== null) this.#trouble = trouble;
    return trouble === null;
  }

  /** Returns why this node cannot use a state; `null` if it can. */
  refusalOf({ version = 1, runs = { name: USUAL_MACHINE.name, version: 1 } }: Snapshot): string | null {
    return rulesOf(version).namesMachine ? this.#refusal(this.node.state.sessions.identity, runs) : null;
  }

  /** Returns why this node cannot take part. */
  get troubles(): Diagnostic[] {
    const { name, seat, state: { sessions: { upgradeFailure } } } = this.node;
    if (upgradeFailure !== null) {
      // A corrected file beside a faulty one of the same version would make the nodes differ.
      const text =
        `the state machine of node ${name} ${upgradeFailure}; go back to the old file on all nodes, then bring in a corrected one`;
      return [{ kind: "other", about: name, text }];
    }
    return this.#trouble === null || seat.hasVote ? [] : [{ kind: "other", about: name, text: this.#trouble }];
  }

  #refusal({ name, oldest, newest }: MachineIdentity, runs: RunningMachine): string | null {
    if (isOther(name, runs.name)) {
      return `the cluster runs ${inWords(runs.name)}, and this node ${inWords(name)}: ${advice(runs.name)}`;
    }
    if (runs.version >= oldest && runs.version <= newest) return null;
    const known = oldest === newest ? `${newest}` : `${oldest} to ${newest}`;
    return `the cluster runs version ${runs.version} of ${
      inWords(runs.name)
    }, and the file of this node has ${known}: ` +
      "start it with the file of the other nodes";
  }

  get #current(): number {
    return this.node.state.sessions.machineVersion;
  }

  get #isDue(): boolean {
    const { version, sessions } = this.node.state;
    return rulesOf(version).namesMachine && this.#current < sessions.identity.newest &&
      sessions.upgradeFailure === null && this.lacking.length === 0;
  }
}

function entryIn(message: PeerMessage): Entry | null {
  if (message.type === "accept") return message.value;
  return message.type === "promise" ? message.acceptedValue : null;
}

function inWords(name: string): string {
  return name === USUAL_MACHINE.name ? "the usual values" : `the state machine ${JSON.stringify(name)}`;
}

function advice(name: string): string {
  return name === USUAL_MACHINE.name
    ? "start all without --node"
    : "start all with --node and the file of that machine";
}
