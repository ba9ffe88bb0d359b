import { DEFERS_COMMANDS, type Snapshot } from "../../apply/chain_state.ts";
import type { Entry } from "../../state/entry.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import { isCommand } from "../../state/calls.ts";
import { rulesOf } from "../../state/rules.ts";
import { isOther, type MachineIdentity, type RunningMachine, USUAL_MACHINE } from "../../state/state_machine.ts";
import { isRows } from "../../state/values.ts";
import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import { ALIKE_VERSION, entryIn } from "../../replica/versions/upgrade.ts";
import { VersionUpgrades } from "../older/version_upgrades.ts";

/** @internal */
export const OUTPUTS_REFUSAL: unique symbol = Symbol("outputs refusal");

/**
 * Drops the messages for another state machine or an unsupported version, so that no entry is applied incorrectly.
 *
 * @internal
 */
export class MachineVersions extends VersionUpgrades {
  #mismatch: Diagnostic | null = null;

  /** Returns whether the message is compatible with this node's state machine. */
  understands(from: string, message: PeerMessage): boolean {
    const { name: self, state: { runner: { identity } } } = this.node;
    if (from === self || message.type === "sync") return true;
    const hello = this.heartbeats.of(from);
    const theirs = hello === null ? null : hello.machine ?? USUAL_MACHINE;
    let mismatch = theirs !== null && isOther(identity.name, theirs.name)
      ? this.#otherMachine(
        `node ${from} runs ${describe(theirs.name)}, and this node, ${self}, ${describe(identity.name)}`,
        advice(theirs.name),
      )
      : message.type === "snapshot"
      ? this.#snapshotRefusal(message.snapshot)
      : this.#refusal(identity, {
        name: identity.name,
        version: entryIn(message)?.machineVersion ?? this.node.state.runner.version,
      });
    const version = entryIn(message)?.version ?? this.node.state.version;
    // Under this version, `Values` and its subclasses cannot mix. A snapshot is exempt, because it states which of them
    // the cluster runs.
    if (version === ALIKE_VERSION && message.type !== "snapshot") {
      mismatch ??= hello && this.#valuesRefusal(from, hello.customValues);
    }
    if ("proposalId" in message && message.instanceNumber === this.node.instanceNumber) {
      mismatch ??= this[OUTPUTS_REFUSAL](entryIn(message));
    }
    if (mismatch !== null) this.#mismatch = mismatch;
    return mismatch === null && this.code.compare(from, this.node.state.runner.version) !== "names";
  }

  /** Returns why this node cannot use a state; `null` if it can. */
  refusalOf(snapshot: Snapshot): string | null {
    return this.#stateRefusal(snapshot)?.text ?? null;
  }

  /** Leaves the decision to `refusalOf`, which a subclass may override. */
  #snapshotRefusal(snapshot: Snapshot): Diagnostic | null {
    const text = this.refusalOf(snapshot);
    return text === null ? null : { ...this.#stateRefusal(snapshot), ...this.#otherMachine(text) };
  }

  #otherMachine(description: string, next?: string): Diagnostic {
    return diagnostic("other_machine", this.node.name, description, next);
  }

  #stateRefusal(snapshot: Snapshot): Diagnostic | null {
    const { version = 1, runs = { name: USUAL_MACHINE.name, version: 1 }, machine, quota } = snapshot;
    if (!rulesOf(version).namesMachine) return null;
    const { runner } = this.node.state;
    const refusal = this.#refusal(runner.identity, runs);
    if (refusal !== null) return refusal;
    if (runs.name === USUAL_MACHINE.name) {
      if (runner.hasOwnState || isRows(machine)) return null;
      const text = "the cluster runs a subclass of Values that saves another format";
      return this.#otherMachine(text, "start all with its --node file");
    }
    if (runner.isKeyed(runs.version) ? isRows(machine) : quota === undefined) return null;
    const text = `version ${runs.version} of ${describe(runs.name)} has collections only in the cluster ` +
      "or only in this node's file";
    return this.#otherMachine(text, "start it with the file of the other nodes, and make the change in a new version");
  }

  /**
   * Rejects an entry with commands but no outputs if this node's file has `migrations`. Such a file may differ from the
   * proposer's, so running the commands here could make the replicas diverge.
   */
  [OUTPUTS_REFUSAL](entry: Entry | null): Diagnostic | null {
    const { updates, outputs } = entry ?? {};
    const { runner, store } = this.node.state;
    if (runner.program?.build === undefined || store === null || outputs || !updates?.some(isCommand)) return null;
    const text = "the cluster runs commands on every node, and this node's file has migrations";
    return this.#otherMachine(
      text,
      "go back to the old file, upgrade all nodes, and deploy a version without everyNode",
    );
  }

  #valuesRefusal(peer: string, isCustom = false): Diagnostic | null {
    if (isCustom === this.node.state.hasCustomValues) return null;
    const [custom, plain] = isCustom ? [`node ${peer}`, "this node"] : ["this node", `node ${peer}`];
    const text = `${custom} runs a subclass of Values that overrides more than refusal, and ${plain} does not`;
    return this.#otherMachine(text, "upgrade all nodes, or start them with the same class");
  }

  /** Returns why this node cannot take part, or why the machine refuses all calls. */
  get troubles(): Diagnostic[] {
    const { name, state, state: { runner: { upgradeFailure } } } = this.node;
    if (upgradeFailure !== null) {
      // Fixing the file on only some nodes, under the same version number, would make replicas diverge.
      const next = "go back to the old file on all nodes, then bring in a corrected one";
      const text = `the state machine of node ${name} ${upgradeFailure}; ${next}`;
      return [{ ...diagnostic("upgrade_failed", name, text), next }];
    }
    if (this.#mismatch !== null && !this.node.hasVote) return [this.#mismatch];
    if (!state[DEFERS_COMMANDS]) return this.code.troubles;
    const text = "a restore of the state machine is unfinished";
    return [diagnostic("restoring", null, text, "wait for it, or run paxos restore again")];
  }

  #refusal({ name, oldest, newest }: MachineIdentity, runs: RunningMachine): Diagnostic | null {
    if (isOther(name, runs.name)) {
      const text = `the cluster runs ${describe(runs.name)}, and this node ${describe(name)}`;
      return this.#otherMachine(text, advice(runs.name));
    }
    if (this.node.state.runner.program?.build !== undefined) return null;
    if (runs.version >= oldest && runs.version <= newest) return null;
    const known = oldest === newest ? `${newest}` : `${oldest} to ${newest}`;
    const machine = describe(runs.name);
    const text = `the cluster runs version ${runs.version} of ${machine}, and the file of this node has ${known}`;
    const alternative = runs.version < oldest ? ", or name that machine as previous" : "";
    return this.#otherMachine(text, `start it with the file of the other nodes${alternative}`);
  }
}

function describe(name: string): string {
  return name === USUAL_MACHINE.name ? "only the key-value store" : `the state machine ${JSON.stringify(name)}`;
}

function advice(name: string): string {
  return name === USUAL_MACHINE.name
    ? "start all without --node, or give the machine a new cluster by starting all with --state-dir and a new directory"
    : "start all with --node and the file of that machine";
}
