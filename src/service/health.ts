import { excerptOf, MAX_DATAGRAM_BYTES } from "../node/state/limits.ts";
import type { Poll } from "../node/peers/polls.ts";
import type { Asker } from "../node/pending_updates.ts";
import type { PeerReport, StatusResult } from "../node/requests.ts";
import type { Diagnostic } from "../node/diagnostic.ts";
import type { ChainView } from "./chain_view.ts";
import { respond, standingValue } from "./replies.ts";

/** How long a node waits for its peers before it reports its status, in milliseconds. */
export const REACH_MS = 400;

/** How many clients may wait for the peers to answer. Further clients get an answer without them. */
const MAX_ASKERS = 64;

interface Question {
  readonly asker: Asker;
  readonly poll: Poll;
  readonly deadlineMs: number;
}

/** Reports the status of the node. It asks the peers first if the client wants that, so the answer is up to date. */
export class Health {
  readonly #startedAtMs: number;
  #heardAtMs = new Map<string, number>();
  /** The key is the request ID. */
  #questions = new Map<string, Question>();

  /** `node` is the node to report on. */
  constructor(readonly node: ChainView) {
    this.#startedAtMs = node.env.now();
  }

  /** Call this when a message from the peer arrives. */
  heard(name: string): void {
    this.#heardAtMs.set(name, this.node.env.now());
  }

  /** Answers the client, after asking the peers if the client wants that. */
  ask(asker: Asker, reach: boolean): void {
    if (this.#questions.has(asker.requestId)) return;
    if (!reach || this.#questions.size >= MAX_ASKERS) return respond(this.node, asker, this.status(null));
    const poll = this.node.polls.begin(() => this.review());
    this.#questions.set(asker.requestId, { asker, poll, deadlineMs: this.node.env.now() + REACH_MS });
    this.review();
  }

  /** Answers the clients that need not wait any longer. Call it when a peer has answered or time has passed. */
  review(): void {
    const { node, node: { env, peers } } = this;
    for (const [requestId, { asker, poll, deadlineMs }] of this.#questions) {
      if (peers.some((name) => !poll.answers.has(name)) && env.now() < deadlineMs) continue;
      this.#questions.delete(requestId);
      node.polls.end(poll);
      respond(node, asker, this.status(poll));
    }
    // Far peers are asked again too seldom to notice the deadline on that occasion.
    const [oldest] = this.#questions.values();
    if (oldest !== undefined) node.out.setTimer("status", oldest.deadlineMs - env.now() + 1);
  }

  /** Returns the status. `poll` has the answers of the peers, if they were asked. */
  status(poll: Poll | null): StatusResult {
    const { node, node: { env, paxos: { acceptor }, state: { members } } } = this;
    const { value } = standingValue(node);
    return {
      result: "status",
      nodeInstanceNumber: node.instanceNumber,
      // On a long link, the whole value would take so long that the node seems dead.
      value: value !== null && value.length > MAX_DATAGRAM_BYTES ? excerptOf(value) : value,
      promisedId: acceptor.promisedId,
      acceptedId: acceptor.acceptedId,
      ...node.leaseStatus(),
      pid: node.options.pid ?? 0,
      uptimeMs: env.now() - this.#startedAtMs,
      votes: node.seat.hasVote,
      memory: node.seat.memory,
      members: members.save().members,
      peers: node.peers.map((name) => this.#report(name, poll)),
      voters: this.#voters(poll),
      troubles: this.#troubles(),
      rules: node.upgrade.report,
      ...node.machines.report,
    };
  }

  /** Somebody who cannot wait gets what others have been told so far. */
  #voters(poll: Poll | null): string[] {
    const { name: self, seat, state: { members } } = this.node;
    const [question] = this.#questions.values();
    const answers = (poll ?? question?.poll)?.answers;
    return members.names.filter((name) =>
      name === self ? seat.hasVote : members.isVoter(name, answers?.get(name)?.voter ?? null)
    );
  }

  #report(name: string, poll: Poll | null): PeerReport {
    const heardAtMs = this.#heardAtMs.get(name);
    const heardMs = heardAtMs === undefined ? null : this.node.env.now() - heardAtMs;
    return { name, heardMs, answers: poll === null ? null : poll.answers.has(name) };
  }

  #troubles(): Diagnostic[] {
    const { name, seat, upgrade, machines, paxos: { proposer: { exhausted, highestNumber } } } = this.node;
    const text =
      `node ${name} can propose nothing: it has seen proposal number ${highestNumber}, the highest there is, ` +
      "which no correct node reaches: find out which peer sent it";
    return [
      ...seat.troubles,
      ...upgrade.troubles,
      ...machines.troubles,
      ...this.node.stateChecksums.troubles,
      ...(exhausted ? [{ kind: "other", about: null, text } as const] : []),
    ];
  }
}
