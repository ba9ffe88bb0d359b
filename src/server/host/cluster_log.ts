import { type Diagnostic, isDivergence, isStall, stopsRollout } from "../../protocol/diagnostic.ts";
import type { StatusResult } from "../../protocol/requests.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import { NO_SEAT } from "../../store/members.ts";
import { startSteadyTimer } from "../../system/platform/steady_timers.ts";

/** Sync intervals without a message after which a peer counts as unreachable. That allows for one lost heartbeat. */
const SILENT_INTERVALS = 6;
/** How long a node may lack its vote before the log says why. A normal admission takes less time. */
const ADMISSION_MS = 5000;
const CHECK_MS = 250;
/** The problems that the node does not announce by itself. */
const LOGGED: readonly Diagnostic["code"][] = ["closed_keys", "migration_mistake", "older_majority", "restoring"];

type Change =
  | "waiting"
  | "ready"
  | "quorum_lost"
  | "quorum_regained"
  | "peer_unreachable"
  | "peer_back"
  | "members"
  | "machine"
  | "stalled"
  | "stall_ended"
  | "trouble";

/**
 * Logs changes of quorum, progress, reachability, membership and the machine's version. It only observes the node, and
 * causes no traffic.
 */
export class ClusterLog {
  /** `null` until the node is ready. */
  #hasQuorum: boolean | null = null;
  #unreachable: readonly string[] = [];
  #isStalled = false;
  #machine: StatusResult["machine"];
  #differenceCode: Diagnostic["code"];
  readonly #reasonsToWait = new Set<string>();
  #troubles: readonly string[] = [];
  /**
   * The uptime at which this node was last seen in a refill. Peers' silence counts from then, because it could not hear
   * them earlier.
   */
  #refilledAtMs = -Infinity;
  /** The storage ID of each member, and the uptime at which it was first listed. */
  #members = new Map<string, { readonly memory: string | null; readonly sinceMs: number }>();

  constructor(private readonly node: ReplicatedValue, private readonly log: (change: Change, text: string) => void) {}

  /** Checks now, and then periodically until the node has finished. */
  watchUntil(finished: Promise<unknown>): void {
    let cancel: () => void;
    const repeat = (): void => {
      cancel = startSteadyTimer(CHECK_MS, repeat);
      this.check();
    };
    repeat();
    finished.then(() => cancel());
  }

  check(): void {
    const {
      name: self,
      settings,
      state: { clusterId, members },
      execution: { health },
      membership: { heartbeats, quorumCheck },
    } = this.node;
    const { peers, votes, uptimeMs, transfer, troubles, machine } = health.status(null);
    this.#checkMembers(uptimeMs);
    this.#checkTroubles(troubles.filter(({ code }) => LOGGED.includes(code)));
    // A restore hides the migration, which would pass for its end.
    if (!troubles.some(({ code }) => code === "restoring")) this.#checkMachine(machine);
    // The text changes with every checksum, so only a new code is logged.
    const difference = troubles.find((trouble) => isDivergence(trouble) || trouble.code === "majority_unknown");
    if (difference !== undefined && difference.code !== this.#differenceCode) this.log("trouble", difference.text);
    this.#differenceCode = difference?.code;
    if (!votes && transfer === undefined && uptimeMs > ADMISSION_MS) this.#explainWait();
    const stall = troubles.find(isStall);
    // Losing the quorum or beginning a transfer also ends the diagnostic, but is no recovery.
    const isStalled = stall !== undefined || (this.#isStalled && (!health.isInTouch || transfer !== undefined));
    if (stall !== undefined && !this.#isStalled) this.log("stalled", stall.text);
    if (this.#isStalled && !isStalled) this.log("stall_ended", `no update is stuck at node ${self} any more`);
    this.#isStalled = isStalled;
    if (transfer !== undefined && clusterId === undefined) this.#refilledAtMs = uptimeMs;
    const voters = votes ? [self] : [];
    const unreachable: string[] = [];
    for (const { name, heardMs } of peers) {
      const member = this.#members.get(name);
      if (member === undefined) continue;
      const silentMs = Math.min(heardMs ?? uptimeMs - member.sinceMs, uptimeMs - this.#refilledAtMs);
      if (silentMs > SILENT_INTERVALS * settings.syncIntervalMs) {
        unreachable.push(name);
        if (!this.#unreachable.includes(name)) this.log("peer_unreachable", `node ${name} is unreachable`);
      } else if (heardMs !== null) {
        if (this.#unreachable.includes(name)) this.log("peer_back", `node ${name} is reachable again`);
        if (members.isVoter(name, heartbeats.of(name)?.memory ?? member.memory)) voters.push(name);
      }
    }
    this.#unreachable = unreachable;

    const hasQuorum = quorumCheck.hasQuorum &&
      members.hasQuorum((name) => voters.includes(name));
    if (this.#hasQuorum === null) {
      if (!hasQuorum || !votes || transfer !== undefined || troubles.some(stopsRollout)) return;
      this.log("ready", `node ${self} is ready: it votes and reaches a quorum of ${members.names.join(", ")}`);
    } else if (hasQuorum !== this.#hasQuorum) {
      if (hasQuorum) this.log("quorum_regained", "quorum regained");
      else this.log("quorum_lost", `quorum lost: node ${self} reaches no majority of ${members.names.join(", ")}`);
    }
    this.#hasQuorum = hasQuorum;
  }

  #explainWait(): void {
    const reason = this.node.membership.voter.troubles.find(({ kind }) =>
      kind === "waiting" || kind === "not_a_member"
    );
    if (reason === undefined || this.#reasonsToWait.has(reason.text)) return;
    this.#reasonsToWait.add(reason.text);
    this.log("waiting", reason.text);
  }

  /**
   * Logs new troubles about a clone of this node or a differing state machine file. Nothing else says why the node
   * takes no part.
   */
  #checkTroubles(mistakes: readonly Diagnostic[]): void {
    const { membership: { copies } } = this.node;
    const troubles = [...copies.troubles, ...mistakes];
    const texts = troubles.filter(({ kind }) => kind !== "waiting").map(({ text }) => text);
    for (const text of texts) if (!this.#troubles.includes(text)) this.log("trouble", text);
    this.#troubles = texts;
  }

  #checkMachine(machine: StatusResult["machine"]): void {
    const before = this.#machine;
    this.#machine = machine;
    if (before === undefined || machine?.file === undefined) return;
    const subject = `version ${machine.version} of ${machine.name}`;
    if (machine.version !== before.version) {
      const rest = machine.migration ? "its migration has begun" : "nothing is left to migrate";
      this.log("machine", `${subject} has taken effect, and ${rest}`);
    } else if (before.migration && !machine.migration) this.log("machine", `the migration to ${subject} has finished`);
  }

  #checkMembers(uptimeMs: number): void {
    const { name: self, state: { members } } = this.node;
    const before = this.#members;
    // Until a new node learns the real members, it lists its configuration, which names itself and perhaps other future
    // members.
    const former = [...before]
      .filter(([name, { memory }]) => memory !== null || (name !== self && members.seatOf(name) !== NO_SEAT))
      .map(([name]) => name);
    const changes = former.filter((name) => !members.find(name)).map((name) => `${name} was removed`);
    this.#members = new Map(members.names.map((name) => {
      const { memory } = members.find(name)!;
      const known = before.get(name);
      if (known?.memory !== memory) changes.push(`${name} ${known?.memory ? "was replaced" : "joined"}`);
      return [name, { memory, sinceMs: known?.sinceMs ?? uptimeMs }];
    }));
    if (before.size === 0 || changes.length === 0) return;
    this.log("members", `the members are ${members.names.join(", ")}: ${changes.join(", ")}`);
  }
}
