// Health checks for operators, load balancers and service managers.
import type { PaxosClient } from "../../client/client.ts";
import { within } from "../../system/platform/within.ts";
import type { StatusResult } from "../../protocol/requests.ts";
import { type FindingReport, isDivergence, isStall, stopsRollout } from "../../protocol/diagnostic.ts";
import { obstacleToUpgrade } from "../../protocol/upgrade_obstacle.ts";
import { type HttpResponse, text, TRY_AGAIN } from "./responses.ts";
import { hasQuorum, publicStatus } from "./findings.ts";

const STATUS_TIMEOUT_MS = 1000;
/** How long to wait for all peers before settling for a quorum. */
const PEER_WAIT_MS = 60;
/** How long a check waits for a transfer to end. Kubernetes gives a probe one second by default. */
const TRANSFER_WAIT_MS = 500;
/** How often a waiting check looks whether the transfer has ended. */
const TRANSFER_POLL_MS = 25;

interface Clock {
  now(): number;
  sleep(ms: number): Promise<unknown>;
}

const SYSTEM_CLOCK: Clock = { now: () => performance.now(), sleep: (ms) => within(ms, new Promise(() => {})) };

/**
 * `serving` also requires that the calls of the node's own version can run. A deploy that waited for it would stall.
 */
type ReadinessCheck = "readyz" | "serving";

/**
 * The problems with which a node counts as healthy: a restore, which may need a load balancer to keep the node, a file
 * that waits for the operator, and faults in some items, which leave the machine open.
 */
const HARMLESS: readonly (string | undefined)[] = [
  "restoring",
  "closed_keys",
  "kept_state",
  "index_halted",
  "misfit_items",
];

/** Answers `/healthz`, `/livez`, `/readyz` and `/serving`. */
export class Health {
  constructor(
    readonly client: PaxosClient,
    readonly name: string,
    private readonly hasSecret: boolean = false,
    private readonly clock: Clock = SYSTEM_CLOCK,
  ) {}

  /** Returns the node's status after it has probed its peers; `null` on timeout. */
  async status(): Promise<StatusResult | null> {
    const ask = (reach: boolean) => this.client.status(this.name, { reach, timeoutMs: STATUS_TIMEOUT_MS });
    const beganMs = this.clock.now();
    const first = await ask(true);
    if (first === null || hasQuorum(first)) return first;
    // A burst of requests can keep the node from reading its peers' answers in time.
    const silent = first.peers.filter(({ answers }) => answers === false).map(({ name }) => name);
    const wasLate = (await ask(false))?.peers.some(({ name, heardMs }) =>
      silent.includes(name) && (heardMs ?? Infinity) < this.clock.now() - beganMs
    );
    return wasLate ? await ask(true) : first;
  }

  /** Passes if the node reaches a quorum and has no diagnostics about itself. */
  async healthz(): Promise<HttpResponse> {
    const status = await this.#settledStatus();
    if (status === null) return text(503, "the node does not answer");
    const reasons = publicStatus(status).troubles.map((trouble) => this.#reason(trouble));
    // During a transfer, report that instead of a missing quorum: peers ignore the probes of an empty node until it has
    // the store.
    if (status.transfer !== undefined) return text(503, reasons.join("\n"));
    if (!hasQuorum(status)) return text(503, [noQuorum(status), ...reasons].join("\n"));
    const unusable = noUsableBuild(status);
    if (unusable !== undefined) return text(503, [this.#reason(unusable), ...reasons].join("\n"));
    // Like a peer that is down, a misconfigured or impersonated peer does not make this node unhealthy.
    // Nor does a halted migration that leaves the machine open.
    const isHealthy = status.troubles.every(({ about, code }) =>
      (about ?? this.name) !== this.name || HARMLESS.includes(code) ||
      (code === "migration_halted" && !status.machine?.migration?.closed)
    );
    return isHealthy ? text(200, "ok") : text(503, reasons.join("\n"));
  }

  /** Liveness. Ignores peers, because restarting this process would not fix them. */
  async livez(): Promise<HttpResponse> {
    const status = await this.client.status(this.name, { timeoutMs: STATUS_TIMEOUT_MS });
    return status === null ? text(503, "the node does not answer: restart it") : text(200, "ok");
  }

  /**
   * Readiness, for load balancers and rolling restarts. It requires a vote, because a rolling restart then stops the
   * next node.
   */
  async readyz(isStopping: boolean, check: ReadinessCheck = "readyz"): Promise<HttpResponse> {
    if (isStopping) return text(503, "the node is stopping");
    const status = await this.#settledStatus();
    if (status === null) return text(503, "the node does not answer", TRY_AGAIN);
    const reasons = publicStatus(status).troubles.map((trouble) => this.#reason(trouble)).join("\n");
    // `majority_unknown` does not fail the check: this node's state may be right, and failing would take every node out
    // of service.
    // A lone member that another cluster lists has lost its disk, and its configuration has named no peer.
    const isStray = status.members.length === 1 && status.troubles.some(({ code }) => code === "separate_clusters");
    const isWrong = status.outvoted || status.troubles.some(isDivergence) || isStray;
    if (isWrong || status.transfer !== undefined) return text(503, reasons, TRY_AGAIN);
    if (!hasQuorum(status)) {
      const awaitsUpgrade = check === "readyz" && awaitsUpgradeOfPeers(status, this.name);
      if (!awaitsUpgrade) return text(503, status.nodeInstanceNumber === 0 ? reasons : noQuorum(status), TRY_AGAIN);
      const obstacle = obstacleToUpgrade(publicStatus(status), this.name);
      if (obstacle === null) return text(200, "ok");
      return text(503, this.#reason({ code: "other_protocol", ...obstacle }, obstacle.next), TRY_AGAIN);
    }
    const isReady = status.votes && !status.troubles.some((trouble) => isStall(trouble) || stopsRollout(trouble));
    const unusable = isReady && check === "serving" && noUsableBuild(status);
    if (unusable) return text(503, this.#reason(unusable, unusable.next), TRY_AGAIN);
    if (isReady && check === "serving" && status.machine?.serving === false) {
      const versions =
        `the build has version ${status.machine.file?.version}, and the data version ${status.machine.version}`;
      return text(503, `${versions}: finish the deploy`, TRY_AGAIN);
    }
    return isReady ? text(200, "ok") : text(503, reasons, TRY_AGAIN);
  }

  /** Like `readyz`, but the node may begin to stop while the check waits for its peers or for a transfer. */
  async readiness(stopping: AbortSignal, check?: ReadinessCheck): Promise<HttpResponse> {
    const answer = await this.readyz(stopping.aborted, check);
    return stopping.aborted ? await this.readyz(true) : answer;
  }

  /** A probe needs no token, and a finding's text can name addresses and calls. With a secret, it gets the code. */
  #reason({ code, text }: Readonly<{ code?: string; text: string }>, next?: string): string {
    return this.hasSecret ? `${code ?? "other"}: see paxos status` : [text, next ?? []].flat().join(": ");
  }

  /**
   * A busy node often fetches an instance that it has missed. That takes a moment, and must not take it out of service.
   */
  async #settledStatus(): Promise<StatusResult | null> {
    const untilMs = this.clock.now() + TRANSFER_WAIT_MS;
    const probed = await this.#quorumStatus();
    // Without a quorum the check fails anyway.
    if (probed === null || !hasQuorum(probed)) return probed;
    let status: StatusResult | null = probed;
    while (status?.transfer !== undefined && this.clock.now() < untilMs) {
      await this.clock.sleep(TRANSFER_POLL_MS);
      // Another probe would load the peers, and could outlast the caller's timeout.
      status = await this.client.status(this.name, { timeoutMs: STATUS_TIMEOUT_MS });
    }
    return status && { ...status, members: probed.members, voters: probed.voters ?? [] };
  }

  /** Like `status`, but does not wait for unresponsive peers once a quorum has replied. */
  async #quorumStatus(): Promise<StatusResult | null> {
    const complete = this.status();
    const first = await within(PEER_WAIT_MS, complete);
    if (first !== undefined) return first;
    const status = await this.client.status(this.name, { timeoutMs: STATUS_TIMEOUT_MS });
    return status !== null && hasQuorum(status) ? status : await complete;
  }
}

/**
 * Returns whether the node would have a quorum with the running members that have an earlier protocol. Only their
 * upgrade can give it one, so a rolling restart must go on.
 */
function awaitsUpgradeOfPeers({ members, peers, troubles }: StatusResult, self: string): boolean {
  const toUpgrade = troubles.filter(({ code, about }) => code === "other_protocol" && about !== self);
  const answering = peers.filter(({ answers }) => answers).map(({ name }) => name);
  const running = [self, ...answering, ...toUpgrade.map(({ about }) => about)];
  return toUpgrade.length > 0 && 2 * members.filter(({ name }) => running.includes(name)).length > members.length;
}

function noUsableBuild({ refusals }: StatusResult): FindingReport | undefined {
  return refusals?.find(({ code }) => code === "no_usable_file");
}

function noQuorum({ members, voters = [], peers }: StatusResult): string {
  const silent = peers.filter(({ answers }) => answers === false).map(({ name }) => name);
  const others = members.map(({ name }) => name).filter((name) => !voters.includes(name) && !silent.includes(name));
  const reasons = [
    ...silent.length > 0 ? [`no answer from ${silent.join(", ")}`] : [],
    ...others.length > 0 ? [`no vote of ${others.join(", ")}`] : [],
  ];
  return `this node reaches no quorum: ${reasons.join(", and ")}`;
}
