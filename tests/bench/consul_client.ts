// A client of Consul's API that leaves decoding to the caller, so that a benchmark can check answers after timing them.
import { Buffer } from "node:buffer";

export interface Entry {
  readonly Key: string;
  readonly Value: string | null;
  readonly LockIndex: number;
  readonly Session?: string;
}

export interface Answer<Body> {
  /** The index for the next blocking query. */
  readonly index: string | null;
  json(): Body;
}

/** Talks to one node, over kept connections. Any status but 200 throws. */
export class ConsulClient {
  constructor(readonly port: number) {}

  get<Body = Entry[]>(path: string): Promise<Answer<Body>> {
    return this.#ask("GET", path, null);
  }

  async put<Body = boolean>(path: string, body = ""): Promise<Body> {
    return (await this.#ask<Body>("PUT", path, body)).json();
  }

  async #ask<Body>(method: string, path: string, body: string | null): Promise<Answer<Body>> {
    // Consul would otherwise spend time on compression, which gains nothing on loopback.
    const headers = { "accept-encoding": "identity" };
    const response = await fetch(`http://127.0.0.1:${this.port}/v1/${path}`, { method, body, headers });
    if (response.status !== 200) throw new Error(`${method} ${path}: ${response.status} ${await response.text()}`);
    // Joining a large body here would delay the answers to concurrent requests.
    const chunks = await Array.fromAsync(response.body!);
    return { index: response.headers.get("x-consul-index"), json: () => JSON.parse(Buffer.concat(chunks).toString()) };
  }
}
