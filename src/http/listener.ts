import { closeServer } from "./responses.ts";
import { serve, type ServeOptions } from "./serve.ts";

const RESTART_MS = 250;

/** An HTTP server that outlives a failed accept. `Deno.serve` gives up when the process runs out of file descriptors. */
export class HttpListener {
  readonly addr: Deno.NetAddr;
  /** False after `close`, and between a failure and the restart. */
  isListening: boolean = false;
  #server: Deno.HttpServer<Deno.NetAddr>;
  #isClosed = false;

  /** Throws if it cannot listen. */
  constructor(
    private readonly options: ServeOptions,
    private readonly handler: Deno.ServeHandler,
    private readonly warn: (text: string) => void,
  ) {
    this.#server = this.#serve(options);
    this.addr = this.#server.addr;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.isListening = false;
    await closeServer(this.#server);
  }

  #serve(options: ServeOptions): Deno.HttpServer<Deno.NetAddr> {
    const connections = new AbortController();
    const server = serve({ ...options, signal: connections.signal }, this.handler);
    this.isListening = true;
    server.finished.catch((error) => {
      this.isListening = false;
      this.warn(`HTTP drops its connections and restarts: ${error.message}. Raise the open-file limit (LimitNOFILE=)`);
      connections.abort();
      this.#restartSoon();
    });
    return server;
  }

  #restartSoon(): void {
    setTimeout(() => {
      try {
        if (!this.#isClosed) this.#server = this.#serve({ ...this.options, port: this.addr.port });
      } catch {
        this.#restartSoon();
      }
    }, RESTART_MS);
  }
}
