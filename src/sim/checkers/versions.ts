import type { PeerMessage } from "../../node/protocol/messages.ts";
import { isSync } from "../../node/protocol/sync.ts";
import type { Effect } from "../../node/replica/ports.ts";
import type { Entry } from "../../node/state/entry.ts";
import { type Member, OPEN_SEAT } from "../../node/state/members.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";
import type { TrueChain } from "./true_chain.ts";
import { getOrInsert } from "../world/get_or_insert.ts";

/** The protocol version may rise only when every admitted member, and a majority of all, supports it. */
export class VersionChecker implements Checker {
  /** The highest version that each node has advertised in heartbeats, by storage ID. `null` stands for any. */
  #advertised = new Map<string, Map<string | null, number>>();

  constructor(readonly chain: TrueChain) {}

  sent(name: string, message: PeerMessage): null {
    if (!isSync(message, "heartbeat")) return null;
    const { memory, version } = message.hello;
    const versions = getOrInsert(this.#advertised, name, () => new Map<string | null, number>());
    if (version <= (versions.get(memory) ?? 1)) return null;
    versions.set(memory, version).set(null, Math.max(version, versions.get(null) ?? 1));
    return null;
  }

  announced(_witness: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen") return null;
    if (effect.entry.version === undefined) return this.#checkAdmissions(effect.entry, effect.instanceNumber);
    const { instanceNumber, entry: { version } } = effect;
    const members = this.chain.before(instanceNumber)?.members.members ?? [];
    const without = members.filter(({ name, memory }) =>
      version < 2 || (this.#advertised.get(name)?.get(memory) ?? 1) < version
    );
    const isAdmitted = ({ name, memory }: Member) =>
      memory !== null || effect.entry.members?.some((change) => change.kind === "admit" && change.name === name);
    const lacking = 2 * without.length < members.length ? without.find(isAdmitted) : without[0];
    // The only member of a cluster sends no heartbeats.
    if (lacking === undefined || members.length === 1) return null;
    const message =
      `instance ${instanceNumber} gives the chain version ${version}, and member ${lacking.name} has never had it`;
    return { kind: "chain", message };
  }

  /**
   * Checks that an initial member that was not yet admitted at an upgrade is admitted only if it supports the new
   * version.
   */
  #checkAdmissions(entry: Entry, instanceNumber: number): Violation | null {
    const version = entry.members && this.chain.before(instanceNumber)?.version;
    const old = entry.members?.find(({ kind, name, instead }) =>
      kind === "admit" && instead === OPEN_SEAT && (this.#advertised.get(name)?.get(null) ?? 1) < (version ?? 1)
    );
    if (old === undefined) return null;
    const message = `instance ${instanceNumber} admits node ${old.name}, which lacks version ${version}`;
    return { kind: "chain", message };
  }
}
