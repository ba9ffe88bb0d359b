// The benchmark's baseline: minimal replication with a fixed leader, two followers and one disk write per batch. It has
// no elections or catch-up. Each level adds one guarantee, using the real node's code.
import type { Put } from "../../store/operations.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import type { ClientRequest, ClientResponse, ProposeRequest } from "../../protocol/requests.ts";
import { type DatagramSocket, receiveAll } from "../../system/net/datagram_socket.ts";
import { emptyJournal, JournalFile } from "../../system/storage/journal_file.ts";
import { REAL_HOST } from "../../system/storage/state_store.ts";
import { START } from "../../node/log/files.ts";
import { encodeRecord } from "../../node/log/records.ts";
import { decodeDatagram, encodePeerMessage, encodeResponses } from "../../protocol/wire/datagram.ts";
import { ChainState } from "../../store/chain_state.ts";
import type { NodeState } from "../../node/node_state.ts";
import { Members } from "../../store/members.ts";

/** Each level includes the guarantees of the previous ones. `fair` adds the journal. */
const LEVELS = ["bare", "checks", "sessions", "fair"] as const;
export type Level = typeof LEVELS[number];

export const CLUSTER = "bound";
const SENDER = { cluster: CLUSTER, from: "A", leaseWindowMs: 0 };
const STORAGE_ID = "baseline";
const PROPOSAL_ID = { number: 1, node: "A" };
const FILE_BYTES = 2 ** 20;
/** How many updates of the benchmark fit into an entry. */
const MAX_UPDATES = 200;
/** Retransmission interval for an unacknowledged accept. */
const RESEND_MS = 50;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

type Accept = Extract<PeerMessage, { type: "accept" }>;
type PendingRequest = readonly [request: ProposeRequest, port: number];

/** A baseline node. It is the leader if `followers` is not empty. */
export class BaselineNode {
  readonly #decode: (text: string) => { readonly message?: PeerMessage; readonly requests?: readonly ClientRequest[] };
  readonly #state: ChainState | null;
  readonly #disk: JournalFile | Deno.FsFile;
  #waiting: PendingRequest[] = [];
  #batch: readonly PendingRequest[] = [];
  #accept: Accept | null = null;
  #instanceNumber = 0;

  constructor(level: Level, path: string, readonly socket: DatagramSocket, readonly followers: readonly number[]) {
    const has = (guarantee: Level) => LEVELS.indexOf(level) >= LEVELS.indexOf(guarantee);
    this.#decode = has("checks") ? (text) => decodeDatagram(text) as object : JSON.parse;
    this.#state = has("sessions") ? new ChainState(new Members([])) : null;
    Deno.writeFileSync(path, has("fair") ? emptyJournal() : new Uint8Array(FILE_BYTES), { createNew: true });
    this.#disk = has("fair") ? new JournalFile(REAL_HOST, path, 1, START) : Deno.openSync(path, { write: true });
    receiveAll(socket, (bytes, { port }) => this.#receive(decoder.decode(bytes), port));
    let last: Accept | null = null;
    setInterval(() => {
      if (last !== null && last === this.#accept) this.#sendToPeers(last, followers);
      last = this.#accept;
    }, RESEND_MS);
  }

  #receive(text: string, port: number): void {
    const { message, requests = [] } = this.#decode(text);
    if (message?.type === "accepted") return this.#accepted(message.instanceNumber);
    if (message?.type === "accept") {
      this.#apply();
      this.#save(message);
      return this.#sendToPeers({ type: "accepted", instanceNumber: message.instanceNumber, proposalId: PROPOSAL_ID }, [
        port,
      ]);
    }
    // Batch the requests that arrive in one turn of the event loop.
    if (this.#waiting.length === 0) setImmediate(() => this.#proposeBatch());
    const opened: ClientResponse[] = [];
    for (const request of requests) {
      if (request.operation === "propose") this.#waiting.push([request, port]);
      else {
        const session = [this.#instanceNumber, Math.floor(Math.random() * 2 ** 52).toString(36)] as const;
        opened.push({ result: "opened", session, requestId: request.requestId, node: "A" });
      }
    }
    if (opened.length > 0) this.#respond(opened, port);
  }

  #proposeBatch(): void {
    if (this.#accept !== null || this.#waiting.length === 0) return;
    this.#batch = this.#waiting.splice(0, MAX_UPDATES);
    const operations = this.#batch.map(([{ update: { session, key = "", value } }]): Put => ({
      kind: "put",
      session,
      key,
      value,
    }));
    const instanceNumber = ++this.#instanceNumber;
    const accept: Accept = { type: "accept", instanceNumber, proposalId: PROPOSAL_ID, value: { operations } };
    this.#sendToPeers(accept, this.followers);
    this.#save(accept);
  }

  /** The leader and one follower are a majority. */
  #accepted(instanceNumber: number): void {
    if (this.#accept?.instanceNumber !== instanceNumber) return;
    this.#apply();
    for (const [port, requests] of Map.groupBy(this.#batch, ([, port]) => port)) {
      const responses = requests.map(([{ requestId }]): ClientResponse => {
        return { result: "proposed", outcome: "chosen", instanceNumber, text: null, requestId, node: "A" };
      });
      this.#respond(responses, port);
    }
    this.#proposeBatch();
  }

  #apply(): void {
    if (this.#accept !== null) this.#state?.apply(this.#accept.value, this.#accept.instanceNumber);
    this.#accept = null;
  }

  #save(accept: Accept): void {
    this.#accept = accept;
    const disk = this.#disk;
    if (disk instanceof JournalFile) {
      return void disk.append(encodeRecord(this.#stateWith(accept), { chosen: [] }, null));
    }
    disk.seekSync(0, Deno.SeekMode.Start);
    disk.writeSync(encoder.encode(JSON.stringify(accept)));
    disk.syncDataSync();
  }

  #stateWith({ instanceNumber, proposalId, value }: Accept): NodeState {
    const acceptor = { promisedId: proposalId, acceptedId: proposalId, acceptedValue: value };
    const snapshot = this.#state!.summary();
    return { memory: STORAGE_ID, wasMember: true, leaseWindowMs: 0, instanceNumber, snapshot, acceptor };
  }

  #sendToPeers(message: PeerMessage, ports: readonly number[]): void {
    this.#send(encodePeerMessage(message, SENDER), ports);
  }

  #respond(responses: readonly ClientResponse[], port: number): void {
    for (const text of encodeResponses(responses, CLUSTER)) this.#send(text, [port]);
  }

  #send(text: string, ports: readonly number[]): void {
    const bytes = encoder.encode(text);
    for (const port of ports) this.socket.send(bytes, addressAt(port)).catch(() => {});
  }
}

export function addressAt(port: number): Deno.NetAddr {
  return { transport: "udp", hostname: "127.0.0.1", port };
}
