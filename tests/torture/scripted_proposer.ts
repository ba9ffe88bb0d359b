// A scripted proposer that runs instances through the node under test and checks that it keeps its promises.
import type { Hello, PeerMessage } from "../../src/protocol/messages.ts";
import { compareProposalIds, type ProposalId } from "../../src/paxos/instance/proposal_id.ts";
import { type DatagramSocket, openSocket, receiveAll } from "../../src/system/net/datagram_socket.ts";
import { decodeDatagram, encodePeerMessage } from "../../src/protocol/wire/datagram.ts";
import { entryOf } from "../support/operations.ts";

/** Interval between prepares with a higher ID, which restore progress after the node is killed. */
const RETRY_MS = 20;

/** Plays node B in a cluster of A, B and C. C is down, so a proposal is chosen exactly when A accepts it. */
export class ScriptedProposer {
  readonly violations: string[] = [];
  /** How many promises and votes the node sent. */
  answers = 0;
  instanceNumber: number;

  readonly #awaiting = new Set<() => void>();
  readonly #socket: DatagramSocket;
  readonly #timer: ReturnType<typeof setInterval>;
  #number = 0;
  #clusterId: string | undefined;
  /** The instance and proposal ID of the node's latest promise or vote. */
  #lastPromise: { readonly instanceNumber: number; readonly promisedId: ProposalId } | null = null;

  /** Both ports are on 127.0.0.1. `instanceNumber` is the node's current instance. */
  constructor(
    readonly cluster: string,
    readonly member: { readonly port: number; readonly storageId: string },
    readonly nodePort: number,
    instanceNumber: number,
  ) {
    this.instanceNumber = instanceNumber;
    this.#socket = openSocket({ hostname: "127.0.0.1", port: member.port });
    this.#timer = setInterval(() => this.#prepare(), RETRY_MS);
    receiveAll(this.#socket, (bytes) => {
      const decoded = decodeDatagram(new TextDecoder().decode(bytes));
      if (decoded.kind === "peer") this.#receive(decoded.message);
    });
  }

  /** Waits until the node accepts a proposal. */
  nextVote(): Promise<void> {
    return new Promise((resolve) => this.#awaiting.add(resolve));
  }

  close(): void {
    clearInterval(this.#timer);
    this.#socket.close();
  }

  #receive(message: PeerMessage): void {
    this.#clusterId = message.clusterId;
    switch (message.type) {
      case "sync":
      case "hello":
        this.#checkMonotonic("is at", message.instanceNumber, null);
        this.instanceNumber = message.instanceNumber;
        if (message.type === "hello" && message.hello.asks) this.#answerHeartbeat(message.hello);
        return;
      case "snapshot":
        this.instanceNumber = message.instanceNumber;
        return;
      case "position_request":
      case "probe": {
        const { instanceNumber, member: { storageId: voter } } = this;
        const poll = message.type === "position_request" && { poll: message.poll };
        return this.#send({ type: "position", ...poll, instanceNumber, voter, hasAccepted: false });
      }
      case "nack":
        this.#number = Math.max(this.#number, message.promisedId?.number ?? 0);
        return;
      case "promise":
      case "accepted": {
        const { type, instanceNumber, proposalId } = message;
        this.answers++;
        this.#checkMonotonic(type === "promise" ? "promises" : "accepts", instanceNumber, proposalId);
        this.#lastPromise = { instanceNumber, promisedId: proposalId };
        if (instanceNumber !== this.instanceNumber || proposalId.number !== this.#number) return;
        if (type === "promise") return this.#accept(proposalId);
        for (const resolve of this.#awaiting) resolve();
        this.#awaiting.clear();
        this.instanceNumber++;
        this.#prepare();
      }
    }
  }

  /**
   * Ends the node's rollback check without recalling any progress, so that only its own files can keep its promises.
   */
  #answerHeartbeat({ memory, check }: Hello): void {
    const hello = {
      memory: this.member.storageId,
      asks: false,
      recalls: { memory, progress: null },
      ...check !== undefined && { answersCheck: check },
    };
    this.#send({ type: "hello", instanceNumber: this.instanceNumber, hello });
  }

  /** No other node runs, so a value that the node has accepted earlier need not be adopted. */
  #accept(proposalId: ProposalId): void {
    const { instanceNumber } = this;
    const value = entryOf({ value: `value ${instanceNumber}`, session: [0, "b", instanceNumber] });
    this.#send({ type: "accept", instanceNumber, proposalId, value });
    this.#send({ type: "accepted", instanceNumber, proposalId });
  }

  #checkMonotonic(verb: string, instanceNumber: number, id: ProposalId | null): void {
    const last = this.#lastPromise;
    if (last === null) return;
    const isBelow = instanceNumber < last.instanceNumber ||
      (id !== null && compareProposalIds(id, last.promisedId) < 0);
    if (!isBelow) return;
    const now = `${id === null ? "" : `number ${id.number} at `}instance ${instanceNumber}`;
    const then = `number ${last.promisedId.number} at instance ${last.instanceNumber}`;
    this.violations.push(`the node ${verb} ${now} after promising ${then}`);
  }

  #prepare(): void {
    this.#number++;
    const proposalId = { number: this.#number, node: "B" };
    this.#send({ type: "prepare", instanceNumber: this.instanceNumber, proposalId });
  }

  #send(message: PeerMessage): void {
    const clusterId = this.#clusterId;
    const text = encodePeerMessage({ ...message, ...clusterId && { clusterId } }, {
      cluster: this.cluster,
      from: "B",
      leaseWindowMs: 0,
    });
    // A failed send counts as packet loss.
    this.#socket.send(new TextEncoder().encode(text), { transport: "udp", hostname: "127.0.0.1", port: this.nodePort })
      .catch(() => {});
  }
}
