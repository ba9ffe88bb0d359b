// Scripted nodes for client tests, in virtual time.
// The client loads these on demand, for which virtual time does not wait.
import "../../src/client/calls/administration.ts";
import "../../src/client/transport/long_task.ts";
import { PaxosClient } from "../../src/client/client.ts";
import type { ClientRequest, ClientResult } from "../../src/protocol/requests.ts";
import { decodeDatagram, encodeResponses } from "../../src/protocol/wire/datagram.ts";
import { VirtualRuntime } from "../support/virtual_runtime.ts";

const CLUSTER_ID = "0123456789abcdef";

/** A fake node: returns the response to a request, or `null` to drop it. */
export type Script = (request: ClientRequest) => ClientResult | null;

export interface ReceivedRequest {
  readonly atMs: number;
  readonly node: string;
  readonly request: ClientRequest;
}

/** Replaces the process's timers and sockets until it is disposed. */
export class VirtualNetwork extends VirtualRuntime {
  /** The response latency. */
  answerMs = 0;
  /** Every request that reached a node, in order. */
  readonly asked: ReceivedRequest[] = [];

  /** The nodes by name: A at port 1, B at port 2, and so on. */
  constructor(readonly nodes: Record<string, Script>) {
    super(0);
    for (const node of Object.keys(nodes)) {
      this.network.serve(portOf(node), (text, reply) => {
        for (const answer of this.#answers(node, text)) {
          if (this.answerMs === 0) reply(answer);
          else this.schedule(this.answerMs, () => reply(answer));
        }
      });
    }
  }

  /** Opens a client configured with the given nodes, or with all nodes by default. */
  async client(...names: string[]): Promise<PaxosClient> {
    const configured = names.length > 0 ? names : Object.keys(this.nodes);
    const nodes = Object.fromEntries(configured.map((name) => [name, { host: "127.0.0.1", port: portOf(name) }]));
    return await PaxosClient.open({ cluster: "test", nodes });
  }

  /** Returns the distinct session IDs and sequence numbers of the updates sent to a node. */
  tags(node: string): string[] {
    const tags = this.asked.flatMap(({ node: asked, request }) =>
      asked === node && request.operation === "propose" ? [request.update.session.slice(1).join(" ")] : []
    );
    return [...new Set(tags)];
  }

  #answers(node: string, text: string): string[] {
    const decoded = decodeDatagram(text);
    if (decoded.kind !== "requests") throw new Error(`node ${node} expected requests, but received ${decoded.kind}`);
    return decoded.requests.flatMap((request) => {
      this.asked.push({ atMs: this.nowMs, node, request });
      const result = this.nodes[node]!(request);
      if (result === null) return [];
      return encodeResponses([{ clusterId: CLUSTER_ID, ...result, requestId: request.requestId, node }], "test");
    });
  }
}

function portOf(name: string): number {
  return name.charCodeAt(0) - 64;
}

/** Never answers. */
export const silent: Script = () => null;

export const CHOSEN: ClientResult = { result: "proposed", outcome: "chosen", instanceNumber: 7, text: null };
export const UNKNOWN: ClientResult = { result: "proposed", outcome: "unknown", instanceNumber: null, text: "expired" };
export const REFUSED: ClientResult = { result: "refused", reason: "busy" };

export const toMaster = (name: string): ClientResult => ({
  ...{ result: "redirected", master: name },
  address: `127.0.0.1:${portOf(name)}`,
});

export const value = (text: string | null): ClientResult => ({
  ...{ result: "value", value: text, instanceNumber: text === null ? null : 2 },
  ...{ nodeInstanceNumber: 3, read: "linearizable" },
});

/** Handles `open` requests with sequential session IDs, and delegates all others to `answer`. */
export function withSessions(answer: Script): Script {
  const opened: string[] = [];
  return (request) => {
    if (request.operation !== "open") return answer(request);
    if (!opened.includes(request.requestId)) opened.push(request.requestId);
    return { result: "opened", session: [3, `s${opened.indexOf(request.requestId) + 1}`], takesAfter: true };
  };
}
