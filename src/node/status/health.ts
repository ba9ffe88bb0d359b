import type { TimerName } from "../outbox.ts";
import { excerptOf, jsonBytes, MAX_DATAGRAM_BYTES, MAX_LEASE_BYTES } from "../../store/limits.ts";
import type { Poll } from "../membership/polls.ts";
import type { Requester } from "../replication/pending_updates.ts";
import { BRIEF_ID, hasQuorum, type PeerReport, type StatusResult, type StoreUsage } from "../../protocol/requests.ts";
import { PROTOCOL_VERSION } from "../../store/protocol_version.ts";
import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import { describeTransfer, LARGE_WRITE_BYTES } from "./capacity.ts";
import type { ServingNode } from "../execution/serving_node.ts";
import { defaultKeyValue, respond } from "../execution/replies.ts";
import { CLOSED_RANGE_ADVICE, describePrefix } from "../../store/refusals.ts";

/** How long a node waits for its peers before it reports its status, in milliseconds. */
export const REACH_MS = 400;

/** Sync intervals without a message after which a peer counts as silent. Heartbeats are more frequent. */
export const SILENT_INTERVALS = 4;

/** Maximum number of status requests waiting on a poll. Further ones are answered without polling. */
const MAX_PENDING = 64;

interface PendingStatus {
  readonly requester: Requester;
  readonly poll: Poll;
  readonly deadlineMs: number;
  /** The node's cluster ID when the poll began. */
  readonly clusterId: string | undefined;
}

/** Serves status requests, optionally polling the peers for reachability first. */
export class Health {
  readonly #startedAtMs: number;
  #heardAtMs = new Map<string, number>();
  /** Status requests waiting on a poll, by request ID. */
  #pending = new Map<string, PendingStatus>();

  /** `node` is the node to report on. */
  constructor(readonly node: ServingNode) {
    this.#startedAtMs = node.env.now();
  }

  /** Call this when a message from the peer arrives. */
  heard(name: string): void {
    this.#heardAtMs.set(name, this.node.env.now());
  }

  /**
   * Whether the node votes and has recently heard from a quorum.
   *
   * @internal
   */
  get isInTouch(): boolean {
    return this.node.membership.quorumCheck.hasQuorum && this.#votesAndHearsQuorum;
  }

  /**
   * Whether the node knows of nothing that keeps it from deciding.
   *
   * @internal
   */
  get mayDecide(): boolean {
    return this.#votesAndHearsQuorum;
  }

  get #votesAndHearsQuorum(): boolean {
    const { name: self, env, settings, state: { members }, membership: { voter, heartbeats } } = this.node;
    const sinceMs = env.now() - SILENT_INTERVALS * settings.syncIntervalMs;
    const isHeard = (name: string) =>
      (this.#heardAtMs.get(name) ?? -Infinity) > sinceMs && heartbeats.last(name)?.outvotedAt === undefined;
    return voter.hasVote && members.hasQuorum((name) => name === self || isHeard(name));
  }

  /** Handles a status request. With `reach`, polls the peers first. */
  ask(requester: Requester, reach: boolean): void {
    if (this.#pending.has(requester.requestId)) return;
    if (!reach || this.#pending.size >= MAX_PENDING) return this.#answer(requester, null, reach);
    this.node.execution.runtime?.scheduler.expectMessages(REACH_MS);
    this.#beginPoll(requester);
    this.review();
  }

  #answer(requester: Requester, poll: Poll | null, reach: boolean): void {
    const status = this.status(poll);
    const isBrief = requester.requestId.startsWith(BRIEF_ID);
    respond(this.node, requester, isBrief ? briefStatus(status, reach, this.node.replication.time.clockMs) : status);
  }

  #beginPoll(requester: Requester): void {
    const { env, state: { clusterId }, membership: { polls } } = this.node;
    const poll = polls.begin(() => this.review(), { isRoutine: true });
    this.#pending.set(requester.requestId, { requester, poll, deadlineMs: env.now() + REACH_MS, clusterId });
  }

  /** Answers the requests whose poll has completed or timed out. */
  review(): void {
    const { node, node: { env, peers } } = this;
    for (const [requestId, { requester, poll, deadlineMs, clusterId }] of this.#pending) {
      const isIncomplete = peers.some((name) => !poll.answers.has(name));
      if (isIncomplete && env.now() < deadlineMs) continue;
      this.#pending.delete(requestId);
      node.membership.polls.end(poll);
      // The peers ignored this node until it had their cluster ID, so their silence says nothing about the network.
      if (isIncomplete && clusterId !== node.state.clusterId) this.#beginPoll(requester);
      else this.#answer(requester, poll, true);
    }
    // Poll retries to distant peers are too infrequent to enforce the deadline, so it has its own timer.
    const [oldest] = this.#pending.values();
    if (oldest !== undefined) node.out.setTimer("status" satisfies TimerName, oldest.deadlineMs - env.now() + 1);
  }

  /** Returns the status. `poll` has the answers of the peers, if they were asked. */
  status(poll: Poll | null): StatusResult {
    const { node, node: { env, paxos: { acceptor }, state: { members } } } = this;
    const { value } = defaultKeyValue(node);
    // Clients ask for a plain status often, so that one stays small.
    const programs = poll === null ? [] : this.#programs();
    const { machine, timers, troubles = [] } = node.execution.runtime?.reports.status(this.#awaitedPeers) ?? {};
    const timeAheadMs = node.replication.time.aheadMs;
    this.node.execution.progress.review(poll);
    return {
      result: "status",
      nodeInstanceNumber: node.instanceNumber,
      // On a slow link, sending a large value in full would make the node appear to be down.
      value: value !== null && value.length > MAX_DATAGRAM_BYTES ? excerptOf(value) : value,
      promisedId: acceptor.promisedId,
      acceptedId: acceptor.acceptedId,
      ...node.leaseStatus(),
      pid: node.options.pid ?? 0,
      uptimeMs: env.now() - this.#startedAtMs,
      votes: node.membership.voter.hasVote,
      ...(node.replication.stateChecksums.outvotedAt !== undefined && { outvoted: true }),
      memory: node.membership.voter.storageId,
      members: members.save().members,
      peers: node.peers.map((name) => this.#peerReport(name, poll)),
      voters: this.#voters(poll),
      troubles: this.#diagnostics(troubles),
      rules: { version: PROTOCOL_VERSION, next: null, lacking: [] },
      ...(node.execution.runtime !== null && { takesBatches: true }),
      ...(programs.length > 0 && { programs }),
      ...(machine !== undefined && { machine }),
      ...this.size,
      ...(timers !== undefined && { timers }),
      ...(timeAheadMs !== undefined && { timeAheadMs }),
    };
  }

  /**
   * The size of the store, the progress of a transfer, and what was refused for lack of a resource.
   *
   * @internal
   */
  get size(): Pick<StatusResult, "usage" | "transfer" | "noRoom" | "refusals" | "notices"> {
    const transfer = this.node.replication.transfer.report;
    const usage = this.#usage();
    const { replication: { spaceGuard }, execution: { runtime } } = this.node;
    const noRoom = spaceGuard.lowResourcesFor(
      Math.min(2 * LARGE_WRITE_BYTES, usage.maxBytes - usage.bytes),
      LARGE_WRITE_BYTES,
    );
    const refusals = [...this.node.execution.refusals.list(), ...runtime?.reports.findings(this.#awaitedPeers) ?? []];
    const shortages = { ...(noRoom.length > 0 && { noRoom }), ...(refusals.length > 0 && { refusals }) };
    const notices = runtime?.reports.notices() ?? [];
    return { usage, ...(transfer !== null && { transfer }), ...shortages, ...(notices.length > 0 && { notices }) };
  }

  /** The peers whose first heartbeat may still be on its way. */
  get #awaitedPeers(): readonly string[] {
    const { env, peers, settings, membership: { heartbeats } } = this.node;
    const hasJustStarted = env.now() - this.#startedAtMs < SILENT_INTERVALS * settings.syncIntervalMs;
    return hasJustStarted ? peers.filter((name) => heartbeats.last(name) === null) : [];
  }

  #programs(): NonNullable<StatusResult["programs"]> {
    const { name: self, options, peers, membership: { heartbeats } } = this.node;
    return [self, ...peers].flatMap((name) => {
      const version = name === self ? options.program : heartbeats.of(name)?.program;
      return version === undefined ? [] : [{ name, version }];
    });
  }

  #usage(): StoreUsage {
    const { store, quota } = this.node.state;
    return {
      bytes: store.bytes,
      maxBytes: quota,
      quota,
      keys: store.rows.size,
      leases: store.contents.liveLeases,
      leaseBytes: store.leases.bytes,
      maxLeaseBytes: MAX_LEASE_BYTES,
      ...this.node.execution.runtime?.reports.usage(),
      ...this.node.replication.spaceGuard.usage(),
    };
  }

  /** Returns the members known to vote. Without a poll, uses the partial results of the oldest pending one. */
  #voters(poll: Poll | null): string[] {
    const { name: self, state: { members }, membership: { voter } } = this.node;
    const [oldest] = this.#pending.values();
    const answers = (poll ?? oldest?.poll)?.answers;
    return members.names.filter((name) =>
      name === self ? voter.hasVote : members.isVoter(name, answers?.get(name)?.voter ?? null)
    );
  }

  #peerReport(name: string, poll: Poll | null): PeerReport {
    const heardAtMs = this.#heardAtMs.get(name);
    const heardMs = heardAtMs === undefined ? null : this.node.env.now() - heardAtMs;
    return { name, heardMs, answers: poll === null ? null : poll.answers.has(name) };
  }

  #diagnostics(runtimeTroubles: readonly Diagnostic[]): Diagnostic[] {
    const { name, paxos: { proposer: { exhausted, highestNumber } }, membership: { voter, machines } } = this.node;
    const text =
      `node ${name} can propose nothing: it has seen proposal number ${highestNumber}, the highest there is, ` +
      "which no correct node reaches";
    const transfer = this.node.replication.transfer.report;
    const receiving = transfer && `node ${name} is receiving ${describeTransfer(transfer)}`;
    return [
      // A transfer explains the wait.
      ...(receiving === null ? this.node.execution.progress.troubles : [diagnostic("waiting", name, receiving)]),
      ...voter.troubles,
      ...this.node.membership.memberChanges.troubles,
      ...machines.troubles,
      ...this.node.state.contents.closedRanges.map(([prefix]) => unfinishedRestore(prefix)),
      ...runtimeTroubles,
      ...this.node.replication.stateChecksums.troubles,
      ...(exhausted ? [diagnostic("proposals_exhausted", null, text, "find out which peer sent it")] : []),
    ];
  }
}

/** The prefix is in parentheses, which `publicStatus` empties. */
function unfinishedRestore(prefix: string): Diagnostic {
  const text = `a restore or import is running or was interrupted, so the nodes refuse its range (${
    describePrefix(prefix)
  })`;
  return diagnostic("closed_keys", null, text, CLOSED_RANGE_ADVICE);
}

/** What a packet has left for the members. */
const MEMBER_BYTES = 560;

/**
 * Returns the answer to a `BRIEF_ID`. What only the format requires is empty. It has either the members or what
 * the cluster supports, because both would not fit.
 */
function briefStatus(status: StatusResult, listsMembers: boolean, clockMs?: number): StatusResult {
  const { result, nodeInstanceNumber, pid, uptimeMs, votes, rules } = status;
  const { mode, master, leaseRemainingMs, leaseWaitMs, usage, machine, transfer, takesBatches } = status;
  const brief = {
    ...{ result, nodeInstanceNumber, pid, uptimeMs, votes },
    ...{ mode, master, leaseRemainingMs, leaseWaitMs },
    ...{ value: null, promisedId: null, acceptedId: null, members: [], peers: [], troubles: [] },
    ...(rules && { rules }),
  };
  if (listsMembers) return { ...brief, members: membersThatFit(status), reachesQuorum: hasQuorum(status) };
  return {
    ...brief,
    ...(usage && { usage: { ...usage, commandBytes: [] } }),
    ...(machine && { machine: { name: machine.name, version: machine.version, next: machine.next, lacking: [] } }),
    ...(transfer && { transfer }),
    ...(takesBatches && { takesBatches }),
    ...(clockMs !== undefined && Number.isFinite(clockMs) && { clockMs }),
  };
}

/** The first member varies, so that a client learns all addresses in the end. */
function membersThatFit({ members, uptimeMs }: StatusResult): StatusResult["members"] {
  const first = Math.floor(uptimeMs) % members.length;
  let bytes = 0;
  return [...members.slice(first), ...members.slice(0, first)]
    .map((member) => ({ ...member, memory: null, since: 0 }))
    .filter((member) => (bytes += jsonBytes(member)) <= MEMBER_BYTES);
}
