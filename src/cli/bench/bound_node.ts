// The bound: the least that does the job of a cluster. One fixed leader, two followers, one write to each disk for all requests that wait.
// It has no elections, and a node that falls behind stays behind. Each rung adds a guarantee, with the code of the real node.
import type { Update } from "../../node/entry.ts";
import type { PeerMessage } from "../../node/messages.ts";
import type { ClientRequest, ClientResponse, ProposeRequest } from "../../node/requests.ts";
import { NEWEST_VERSION, rulesOf } from "../../node/versions/rules.ts";
import { Sessions } from "../../node/state/sessions.ts";
import { Values } from "../../node/state/values.ts";
import { type DatagramSocket, receiveAll } from "../../net/datagram_socket.ts";
import { StateStore } from "../../storage/state_store.ts";
import { decodeDatagram, encodePeerMessage, encodeResponses } from "../../wire/datagram.ts";

/** Each rung has the guarantees of those before it. `fair` adds the complete state file. */
export const RUNGS = ["bare", "checks", "sessions", "fair"] as const;
export type Rung = typeof RUNGS[number];

export const CLUSTER = "bound";
const SENDER = { cluster: CLUSTER, from: "A", leaseWindowMs: 0 };
const PROPOSAL_ID = { number: 1, node: "A" };
const FILE_BYTES = 2 ** 20;
/** How many updates of the benchmark fit into an entry. */
const MAX_UPDATES = 200;
/** A message that got lost is sent again after this time, in milliseconds. */
const RESEND_MS = 50;

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

type Accept = Extract<PeerMessage, { type: "accept" }>;
/** A request with the port of its client. */
type Question = readonly [request: ProposeRequest, port: number];

/** One node of the bound. A leader has the ports of its followers. */
export class BoundNode {
  readonly #decode: (text: string) => { readonly message?: PeerMessage; readonly requests?: readonly ClientRequest[] };
  readonly #sessions: Sessions | null;
  readonly #disk: StateStore | Deno.FsFile;
  #waiting: Question[] = [];
  #questions: readonly Question[] = [];
  #accept: Accept | null = null;
  #instanceNumber = 0;

  constructor(rung: Rung, path: string, readonly socket: DatagramSocket, readonly followers: readonly number[]) {
    const has = (guarantee: Rung) => RUNGS.indexOf(rung) >= RUNGS.indexOf(guarantee);
    this.#decode = has("checks") ? (text) => decodeDatagram(text) as object : JSON.parse;
    this.#sessions = has("sessions") ? new Sessions(new Values()) : null;
    if (this.#sessions !== null) this.#sessions.rules = rulesOf(NEWEST_VERSION);
    this.#disk = has("fair") ? StateStore.open(path) : Deno.openSync(path, { write: true, createNew: true });
    if (!(this.#disk instanceof StateStore)) this.#disk.writeSync(new Uint8Array(FILE_BYTES));
    receiveAll(socket, (bytes, { port }) => this.#receive(decoder.decode(bytes), port));
    let last: Accept | null = null;
    setInterval(() => {
      if (last !== null && last === this.#accept) this.#tell(last, followers);
      last = this.#accept;
    }, RESEND_MS);
  }

  #receive(text: string, port: number): void {
    const { message, requests = [] } = this.#decode(text);
    if (message?.type === "accepted") return this.#accepted(message.instanceNumber);
    if (message?.type === "accept") {
      this.#apply();
      this.#save(message);
      return this.#tell({ type: "accepted", instanceNumber: message.instanceNumber, proposalId: PROPOSAL_ID }, [port]);
    }
    // What arrives in the same turn of the event loop shares an entry.
    if (this.#waiting.length === 0) setImmediate(() => this.#next());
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

  #next(): void {
    if (this.#accept !== null || this.#waiting.length === 0) return;
    this.#questions = this.#waiting.splice(0, MAX_UPDATES);
    const updates: Update[] = this.#questions.map(([{ update }]) => update);
    const instanceNumber = ++this.#instanceNumber;
    const accept: Accept = { type: "accept", instanceNumber, proposalId: PROPOSAL_ID, value: { updates } };
    this.#tell(accept, this.followers);
    this.#save(accept);
  }

  /** The leader and one follower are a majority. */
  #accepted(instanceNumber: number): void {
    if (this.#accept?.instanceNumber !== instanceNumber) return;
    this.#apply();
    for (const [port, questions] of Map.groupBy(this.#questions, ([, port]) => port)) {
      const responses = questions.map(([{ requestId }]): ClientResponse => {
        return { result: "proposed", outcome: "chosen", instanceNumber, text: null, requestId, node: "A" };
      });
      this.#respond(responses, port);
    }
    this.#next();
  }

  #apply(): void {
    if (this.#accept !== null) this.#sessions?.apply(this.#accept.value.updates ?? [], this.#accept.instanceNumber);
    this.#accept = null;
  }

  #save(accept: Accept): void {
    this.#accept = accept;
    const disk = this.#disk;
    if (disk instanceof StateStore) return disk.save(JSON.stringify({ snapshot: this.#sessions?.save(), accept }));
    disk.seekSync(0, Deno.SeekMode.Start);
    disk.writeSync(encoder.encode(JSON.stringify(accept)));
    disk.syncDataSync();
  }

  #tell(message: PeerMessage, ports: readonly number[]): void {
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
