// A peer that never forgets: it drives instance after instance through the node under test, and holds it to its word.
import type { PeerMessage } from "../../src/node/messages.ts";
import { compareProposalIds, type ProposalId } from "../../src/paxos/proposal_id.ts";
import { type DatagramSocket, openSocket, receiveAll } from "../../src/net/datagram_socket.ts";
import { decodeDatagram, encodePeerMessage } from "../../src/wire/datagram.ts";

/** How long it waits for an answer before it asks again under a higher ID, in milliseconds: the node may be dead. */
const PAUSE_MS = 20;

/** Node B of a cluster of A, B and C, of which C is down: what B drives is chosen if A votes for it. */
export class DrivingPeer {
  /** What is wrong with the node, a sentence each. */
  readonly violations: string[] = [];
  /** How many promises and votes the node gave. */
  answers = 0;
  /** The instance that it drives. */
  instanceNumber: number;

  readonly #awaiting = new Set<() => void>();
  readonly #socket: DatagramSocket;
  readonly #timer: ReturnType<typeof setInterval>;
  #number = 0;
  /** The highest that the node has answered to, and where. */
  #word: { readonly instanceNumber: number; readonly promisedId: ProposalId } | null = null;

  /** Both are ports on 127.0.0.1; it begins at the node's instance. */
  constructor(readonly cluster: string, port: number, readonly nodePort: number, instanceNumber: number) {
    this.instanceNumber = instanceNumber;
    this.#socket = openSocket({ hostname: "127.0.0.1", port });
    this.#timer = setInterval(() => this.#prepare(), PAUSE_MS);
    receiveAll(this.#socket, (bytes) => {
      const decoded = decodeDatagram(new TextDecoder().decode(bytes));
      if (decoded.kind === "peer") this.#receive(decoded.message);
    });
  }

  /** Waits until the node votes for something. */
  nextVote(): Promise<void> {
    return new Promise((resolve) => this.#awaiting.add(resolve));
  }

  /** Says no more. */
  close(): void {
    clearInterval(this.#timer);
    this.#socket.close();
  }

  #receive(message: PeerMessage): void {
    switch (message.type) {
      case "sync":
        this.#compare("is at", message.instanceNumber, null);
        this.instanceNumber = message.instanceNumber;
        return;
      case "nack":
        this.#number = Math.max(this.#number, message.promisedId?.number ?? 0);
        return;
      case "promise":
      case "accepted": {
        const { type, instanceNumber, proposalId } = message;
        this.answers++;
        this.#compare(type === "promise" ? "promises" : "accepts", instanceNumber, proposalId);
        this.#word = { instanceNumber, promisedId: proposalId };
        if (instanceNumber !== this.instanceNumber || proposalId.number !== this.#number) return;
        if (type === "promise") return this.#accept(proposalId);
        for (const resolve of this.#awaiting) resolve();
        this.#awaiting.clear();
        this.instanceNumber++;
        this.#prepare();
      }
    }
  }

  /** Every proposal for an instance has one value, so none needs to be adopted. */
  #accept(proposalId: ProposalId): void {
    const { instanceNumber } = this;
    const value = { updates: [{ value: `value ${instanceNumber}`, session: [0, "b", instanceNumber] as const }] };
    this.#send({ type: "accept", instanceNumber, proposalId, value });
    this.#send({ type: "accepted", instanceNumber, proposalId });
  }

  #compare(verb: string, instanceNumber: number, id: ProposalId | null): void {
    const word = this.#word;
    if (word === null) return;
    const isBelow = instanceNumber < word.instanceNumber ||
      (id !== null && compareProposalIds(id, word.promisedId) < 0);
    if (!isBelow) return;
    const now = `${id === null ? "" : `number ${id.number} at `}instance ${instanceNumber}`;
    const then = `number ${word.promisedId.number} at instance ${word.instanceNumber}`;
    this.violations.push(`the node ${verb} ${now} after it has answered to ${then}`);
  }

  #prepare(): void {
    this.#number++;
    const proposalId = { number: this.#number, node: "B" };
    this.#send({ type: "prepare", instanceNumber: this.instanceNumber, proposalId });
  }

  #send(message: PeerMessage): void {
    const text = encodePeerMessage(message, { cluster: this.cluster, from: "B", leaseWindowMs: 0 });
    // What cannot be sent is lost, and nothing answers while the node is dead.
    this.#socket.send(new TextEncoder().encode(text), { transport: "udp", hostname: "127.0.0.1", port: this.nodePort })
      .catch(() => {});
  }
}
