import { DEFERS_UPGRADE } from "../../apply/chain_state.ts";
import type { Entry } from "../../state/entry.ts";
import type { Heartbeats } from "../../replica/peers/heartbeats.ts";
import type { StatusResult } from "../../protocol/requests.ts";
import { rulesOf } from "../../state/rules.ts";
import { isOther, USUAL_MACHINE } from "../../state/state_machine.ts";
import type { Context } from "../../replica/context.ts";
import { MachineCode } from "./machine_code.ts";
import { UpgradeSchedule } from "../../replica/versions/upgrade.ts";

/**
 * Upgrades a machine with `previous` once every member supports the next version. A machine with `migrations` has only
 * one such version, so nothing is ever due for it.
 *
 * @internal
 */
export class VersionUpgrades {
  readonly code: MachineCode;
  readonly #schedule: UpgradeSchedule;

  constructor(readonly node: Context, protected readonly heartbeats: Heartbeats) {
    this.code = new MachineCode(node, heartbeats);
    this.#schedule = new UpgradeSchedule(node, () => this.#isDue);
  }

  /** Returns whether the peer supports this state machine version. A `storageId` of `null` matches any storage ID. */
  knows(name: string, storageId: string | null, version: number = this.#current): boolean {
    const { state: { runner: { identity } } } = this.node;
    const hello = this.heartbeats.of(name, storageId);
    if (hello === null || (storageId !== null && storageId !== hello.memory)) return version === identity.oldest;
    if (version > this.#current && this.code.compare(name, version) !== "same") return false;
    const theirs = hello.machine ?? USUAL_MACHINE;
    return !isOther(identity.name, theirs.name) && theirs.oldest <= version && version <= theirs.newest;
  }

  /** The members that are not known to have the next version of the machine. */
  get lacking(): readonly string[] {
    const { name: self, state: { members } } = this.node;
    const next = this.#current + 1;
    return members.names.filter((name) => name !== self && !this.knows(name, members.find(name)!.memory, next));
  }

  /** The state machine's name and version, for `status`. */
  get report(): Pick<StatusResult, "machine"> {
    const { runner, runner: { identity: { name, newest } } } = this.node.state;
    if (name === USUAL_MACHINE.name) return {};
    const version = this.#current;
    const next = version < newest ? version + 1 : null;
    const isWaiting = next !== null && !(runner.isKeyed(next) && runner.upgradeFailure !== null);
    return { machine: { name, version, next, lacking: isWaiting ? this.lacking : [] } };
  }

  /** Whether an upgrade is due on a node without peers, which has no reason to wait for another entry. */
  get isDueAtOnce(): boolean {
    return this.#isDue && this.node.peers.length === 0;
  }

  /** Adds the next state machine version to an entry once all members support it. */
  addTo(entry: Entry | null): Entry | null {
    if (!this.#schedule.isDueWith(entry) && !this.isDueAtOnce) return entry;
    const machineVersion = this.#current + 1;
    const isReady = this.#schedule.admitsOnly(entry, (name, storageId) => this.knows(name, storageId, machineVersion));
    return isReady ? { ...entry, machineVersion } : entry;
  }

  /** Call periodically. Proposes the upgrade by itself if no other entry has carried it for a full interval. */
  timePasses(): void {
    this.#schedule.timePasses();
  }

  get #current(): number {
    return this.node.state.runner.version;
  }

  get #isDue(): boolean {
    const { version, runner } = this.node.state;
    return rulesOf(version).namesMachine && this.#current < runner.identity.newest &&
      runner.upgradeFailure === null && !this.node.state[DEFERS_UPGRADE] && this.lacking.length === 0;
  }
}
