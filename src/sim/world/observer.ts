import type { PeerMessage } from "../../protocol/messages.ts";
import { isFlowMessage } from "../../protocol/chunks.ts";
import { decodeState } from "../../node/node_state.ts";
import type { Announcement } from "../../node/ports.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import type { Checker } from "../checkers/checker.ts";
import { isCorrupt, repaired } from "../checkers/chain.ts";
import type { Violation } from "./events.ts";
import type { Host } from "./host.ts";
import { EARLIER_CLUSTER } from "./twin.ts";

type Check = (checker: Checker) => Violation | null | void;

/** Shows the checkers what the hosts of the live cluster do. */
export class Observer {
  /** The checkers that have the two most frequent hooks. */
  readonly #ofMoments: readonly Checker[];
  readonly #ofMessages: readonly Checker[];

  constructor(
    private readonly checkers: readonly Checker[],
    private readonly hosts: ReadonlyMap<string, Host>,
    private readonly blame: (violation: Violation | null) => void,
  ) {
    this.#ofMoments = checkers.filter(({ moment }) => moment !== undefined);
    this.#ofMessages = checkers.filter(({ sent }) => sent !== undefined);
  }

  check(check: Check): void {
    for (const checker of this.checkers) this.blame(check(checker) ?? null);
  }

  moment(hosts: readonly Host[]): void {
    for (const checker of this.#ofMoments) this.blame(checker.moment!(hosts));
  }

  sent(name: string, message: PeerMessage): void {
    if (isFlowMessage(message)) return;
    if (
      !("proposalId" in message) && message.type !== "snapshot" &&
      isCorrupt(this.hosts.get(name)!.node?.state.members.save())
    ) return;
    if (message.clusterId === EARLIER_CLUSTER) return;
    this.#forgetIfCloned(name);
    for (const checker of this.#ofMessages) this.blame(checker.sent!(name, message));
  }

  /** Checks a state whose save completed in a crash. */
  survived({ name, owner }: Host, text: string): void {
    const state = decodeState(text, owner);
    if (state.snapshot.clusterId !== EARLIER_CLUSTER) this.check((checker) => checker.survived?.(name, state));
  }

  /** Checks an announcement of a host or its twin, and stops a node that retires. */
  announced(host: Host, effect: Announcement, nowMs: number, node: ReplicatedValue = host.node!): void {
    const { name } = host;
    const { instanceNumber, state, membership: { voter } } = node;
    // A new node may follow the earlier cluster for a while. A member of the live one must not.
    if (state.clusterId === EARLIER_CLUSTER && (!voter.wasMember || host !== this.hosts.get(name))) return;
    const witness = { name, instanceNumber, snapshot: repaired(state.save()) };
    this.#forgetIfCloned(name);
    this.check((checker) => checker.announced?.(witness, effect, nowMs));
    if (effect.kind !== "retired") return;
    if (effect.isReplaced && !effect.isSuperseded && !this.hosts.get(name)!.isCloned) {
      this.blame({ kind: "liveness", message: `node ${name} ends, though no other machine has its name` });
    }
    host.crash(true);
    host.retired = true;
  }

  /**
   * Makes the checkers forget a cloned node's promises and instances. They track one disk per name, and its two disks
   * differ.
   */
  #forgetIfCloned(name: string): void {
    if (this.hosts.get(name)!.isCloned) this.check((checker) => checker.lost?.(name));
  }
}
