// Sends datagrams and HTTP requests to node A, both to record a release and to replay the recording.
import { HANG_MS } from "../support/until.ts";

/** A datagram from a client, or from node B, and what node A answers. */
export interface Datagram {
  readonly sent: string;
  readonly answer: string;
}

/** An HTTP request and its response. */
export interface Exchange {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly status: number;
  readonly type: string | null;
  readonly hasTag: boolean;
  /** The response body, or the first event of a stream. */
  readonly answer: string;
}

/** A command line, without `--config`, with its exit code and output. */
export interface CommandLine {
  readonly args: readonly string[];
  readonly code: number;
  readonly printed: string;
}

/** The trace file that the recorded commands write and read. */
export const TRACE = "trace.jsonl";

/** The valid response types for each type of peer message. */
const ANSWERS: Readonly<Record<string, readonly string[]>> = {
  join: ["snapshot"],
  sync: ["snapshot"],
  fetch: ["snapshot"],
  position_request: ["position"],
  prepare: ["promise", "nack", "snapshot"],
  accept: ["accepted", "nack", "snapshot"],
};

/** A UDP socket that retransmits a datagram until it is answered. */
export class UdpProbe implements Disposable {
  readonly #socket: Deno.DatagramConn;
  readonly #to: Deno.NetAddr;
  #arrived: (text: string) => void = () => {};
  #snapshot: Record<string, unknown> | null = null;

  /** Sends to the loopback port `to` from `port`, by default a free one. */
  constructor(to: number, port = 0) {
    this.#socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port });
    this.#to = { transport: "udp", hostname: "127.0.0.1", port: to };
    this.#listen();
  }

  /** Returns the answer. Rejects after 10 s. */
  async ask(sent: string): Promise<string> {
    const { promise, resolve, reject } = Promise.withResolvers<string>();
    this.#arrived = (text) => {
      if (answers(sent, text)) resolve(text);
    };
    const send = () => void this.#socket.send(new TextEncoder().encode(sent), this.#to);
    const again = setInterval(send, 200);
    const late = setTimeout(() => reject(new Error(`no answer to ${sent}`)), HANG_MS);
    send();
    return await promise.finally(() => {
      clearInterval(again);
      clearTimeout(late);
    });
  }

  async #listen(): Promise<void> {
    for await (const [bytes] of this.#socket) {
      const text = new TextDecoder().decode(bytes);
      this.#answerAsNode(JSON.parse(text));
      this.#arrived(text);
    }
  }

  /** Plays node B: answers a join request with the last snapshot received from node A. */
  #answerAsNode(
    { message, ...sender }: { readonly message?: { readonly type: string; readonly memory?: string } },
  ): void {
    if (message?.type === "snapshot") this.#snapshot = { ...message };
    if (message?.type !== "join" || this.#snapshot === null) return;
    const answer = { ...sender, from: "B", message: { ...this.#snapshot, answers: message.memory } };
    this.#socket.send(new TextEncoder().encode(JSON.stringify(answer)), this.#to);
  }

  [Symbol.dispose](): void {
    this.#socket.close();
  }
}

function answers(sent: string, text: string): boolean {
  const question = JSON.parse(sent);
  const answer = JSON.parse(text);
  if (question.message !== undefined) {
    const { type, poll, proposalId } = question.message;
    // A retransmitted question gets a second answer, which may arrive after the next question.
    const isLate = proposalId !== undefined && answer.message?.proposalId !== undefined &&
      proposalId.number !== answer.message.proposalId.number;
    return ANSWERS[type]!.includes(answer.message?.type) && !isLate &&
      (poll === undefined || poll === answer.message.poll);
  }
  return answer.responses?.[0]?.requestId === question.requests[0].requestId;
}

/** Sends a request to the service at `url`. */
export async function request(
  url: string,
  { method, path, headers = {}, body }: Pick<Exchange, "method" | "path" | "headers" | "body">,
): Promise<Exchange> {
  const response = await fetch(url + path, { method, headers, ...(body !== undefined && { body }) });
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let answer = "";
  for (let part = await reader?.read(); part?.value !== undefined; part = await reader?.read()) {
    answer += part.value;
    if (path === "/events" && answer.includes("\n\n")) break;
  }
  await reader?.cancel();
  return {
    ...{ method, path, headers, ...(body !== undefined && { body }) },
    ...{ status: response.status, type: response.headers.get("content-type"), hasTag: response.headers.has("etag") },
    answer,
  };
}
