// Simple clients, as a third party would write them from protocol.md: no batching, and one write at a time.
import { addressAt } from "../../src/cli/bench/baseline_node.ts";
import type { Question } from "../../src/client/transport/exchange.ts";
import type { ClientResponse } from "../../src/protocol/requests.ts";
import { type DatagramSocket, openSocket, receiveAll } from "../../src/system/net/datagram_socket.ts";
import { call, EtcdConnection, field } from "./etcd_connection.ts";

export type Outcome = "chosen" | "not_chosen" | "unknown";

export interface Writer {
  write(value: string, timeoutMs: number): Promise<Outcome>;
  close(): void;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const BUFFER_BYTES = 1024;

/** A TCP connection with one request in flight. */
class TcpChannel {
  readonly #buffer = new Uint8Array(BUFFER_BYTES);
  #connection: Promise<Deno.Conn> | null = null;
  #port = 0;

  connect(port: number): Promise<Deno.Conn> {
    if (port !== this.#port) this.close();
    this.#port = port;
    return this.#connection ??= Deno.connect({ hostname: "127.0.0.1", port });
  }

  /** Sends a request and reads until a closing brace or a bare newline. Returns `null` on timeout or error. */
  async ask(port: number, text: string, untilMs: number): Promise<string | null> {
    const timer = setTimeout(() => this.close(), Math.max(untilMs - performance.now(), 0));
    try {
      const connection = await this.connect(port);
      await connection.write(encoder.encode(text));
      let answer = "";
      while (!/(\}|[^\r]\n)$/.test(answer)) {
        const count = await connection.read(this.#buffer);
        if (count === null) throw new Error("the node has closed the connection");
        answer += decoder.decode(this.#buffer.subarray(0, count));
      }
      return answer;
    } catch {
      this.close();
      return null;
    } finally {
      clearTimeout(timer);
    }
  }

  close(): void {
    this.#connection?.then((connection) => connection.close()).catch(() => {});
    this.#connection = null;
  }
}

/** Deno cannot serve thousands of busy UDP sockets in one process, so clients share these. */
const SOCKETS = 100;
const sockets: DatagramSocket[] = [];
const waiting = new Map<string, (response: ClientResponse) => void>();
let sending: Promise<unknown> = Promise.resolve();

function sharedSocket(number: number): DatagramSocket {
  if (sockets.length < SOCKETS) {
    sockets.push(openSocket(addressAt(0)));
    receiveAll(sockets.at(-1)!, (bytes) => {
      for (const response of JSON.parse(decoder.decode(bytes)).responses) waiting.get(response.requestId)?.(response);
    });
  }
  return sockets[number % sockets.length]!;
}

/** Sends a request over UDP, resending with a backoff of 50 to 500 ms regardless of the node's latency. */
function askByDatagram(port: number, text: string, untilMs: number, requestId: string) {
  const socket = sharedSocket(Number(requestId));
  const bytes = encoder.encode(text);
  return new Promise<ClientResponse | undefined>((resolve) => {
    let timer: ReturnType<typeof setTimeout>;
    const finish = (response?: ClientResponse) => {
      clearTimeout(timer);
      waiting.delete(requestId);
      resolve(response);
    };
    const send = (pauseMs: number) => {
      sending = sending.then(() => {
        if (!waiting.has(requestId) || performance.now() > untilMs) return finish();
        timer = setTimeout(send, pauseMs, Math.min(2 * pauseMs, 500));
        return socket.send(bytes, addressAt(port)).catch(() => {});
      });
    };
    waiting.set(requestId, finish);
    send(50);
  });
}

let requests = 0;

export async function sessionWriter(
  transport: "datagrams" | "connections",
  cluster: string,
  port: number,
): Promise<Writer> {
  const channel = new TcpChannel();
  if (transport === "connections") await channel.connect(port);
  let session: readonly [number, string] | null = null;
  let sequence = 0;
  const ask = async (question: Question, untilMs: number): Promise<ClientResponse | undefined> => {
    const requestId = `${requests++}`;
    const text = `${JSON.stringify({ cluster, requests: [{ ...question, requestId }] })}\n`;
    const response: ClientResponse | undefined = transport === "datagrams"
      ? await askByDatagram(port, text, untilMs, requestId)
      : JSON.parse(await channel.ask(port, text, untilMs) ?? "{}").responses?.[0];
    if (response?.result !== "redirected") return response;
    port = Number(response.address.split(":")[1]);
    return ask(question, untilMs);
  };
  return {
    async write(value, timeoutMs) {
      const untilMs = performance.now() + timeoutMs;
      if (session === null) {
        const opened = await ask({ operation: "open" }, untilMs);
        if (opened?.result !== "opened") return opened === undefined ? "unknown" : "not_chosen";
        session = opened.session;
      }
      const update = { value, session: [...session, ++sequence] } as const;
      const response = await ask({ operation: "propose", update, timeoutMs }, untilMs);
      const outcome = response?.result === "proposed" ? response.outcome : "unknown";
      if (outcome !== "chosen") session = null;
      return outcome;
    },
    close: () => channel.close(),
  };
}

function httpRequest(start: string, body: string): string {
  return `${start} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}

export function etcdRequest(value: string): string {
  return httpRequest("POST /v3/kv/put", JSON.stringify({ key: btoa("key"), value: btoa(value) }));
}

export async function grpcWriter(port: number, value: string): Promise<Writer> {
  const connection = await EtcdConnection.open(port);
  const put = call("Put", field(1, "key"), field(2, value));
  return {
    write: (_value, timeoutMs) =>
      new Promise((resolve) => {
        const timer = setTimeout(resolve, timeoutMs, "unknown");
        connection.ask(put).then((reply) => resolve(reply ? "chosen" : "unknown")).finally(() => clearTimeout(timer));
      }),
    close: () => connection.close(),
  };
}

export async function httpWriter(
  port: number,
  request = (value: string) => httpRequest("PUT /value", value),
): Promise<Writer> {
  const channel = new TcpChannel();
  await channel.connect(port);
  return {
    async write(value, timeoutMs) {
      const status = (await channel.ask(port, request(value), performance.now() + timeoutMs))?.split(" ", 2)[1];
      return status === "200" ? "chosen" : status === "503" ? "not_chosen" : "unknown";
    },
    close: () => channel.close(),
  };
}
