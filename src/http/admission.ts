import { MAX_COMMAND_BYTES, MAX_UPDATE_BYTES } from "../state/limits.ts";
import { text, TRY_AGAIN } from "./responses.ts";

/** Maximum number of requests in progress, including long polls. */
export const MAX_HTTP_REQUESTS = 10_000;
/** Total size of the large bodies in transit, in each direction. */
export const MAX_BODY_BYTES = 4_000_000;
/** Smaller bodies never wait. */
const FREE_BYTES = 2048;
/** Waiting bodies are refused if no transfer has finished for this long. */
const STALL_MS = 5000;

/** Bounds the requests in progress and the memory of their bodies. Large bodies take turns. */
export class Admission {
  #requests = 0;
  readonly #uploads = new ByteSemaphore();
  readonly #downloads = new ByteSemaphore();

  /** Only responses with a Content-Length header count as large. */
  async handle(
    request: Request,
    info: { readonly completed: Promise<void> },
    handler: () => Promise<Response>,
  ): Promise<Response> {
    if (this.#requests >= MAX_HTTP_REQUESTS) return busy(`has ${MAX_HTTP_REQUESTS} requests in progress`);
    this.#requests++;
    try {
      // Only a read's response may be replaced by a refusal, because a write has taken effect by then.
      if (request.method === "GET") return await this.#download(await handler(), info);
      const response = await this.#upload(request, handler);
      // Consul's read-only transactions use PUT. Like all its reads, they return an index.
      return response.headers.has("x-consul-index") ? await this.#download(response, info) : response;
    } finally {
      this.#requests--;
    }
  }

  async #upload(request: Request, handler: () => Promise<Response>): Promise<Response> {
    // Most bodies of unknown length are small. At the full limit, two of them would hold up all others.
    const length = request.headers.get("content-length") ?? (request.body === null ? 0 : MAX_COMMAND_BYTES);
    const bytes = Math.min(Number(length), MAX_UPDATE_BYTES);
    if (!(bytes > FREE_BYTES)) return handler();
    const [{ signal }, untilMs] = [request, performance.now() + STALL_MS];
    const isAdmitted = await this.#uploads.acquire(bytes);
    try {
      // After a long wait the client may have retried elsewhere, and this copy could overwrite a later write.
      const isFresh = !signal.aborted && performance.now() < untilMs;
      return isAdmitted && isFresh ? await handler() : busy("is receiving too many large values");
    } finally {
      if (isAdmitted) this.#uploads.release(bytes);
    }
  }

  async #download(response: Response, info: { readonly completed: Promise<void> }): Promise<Response> {
    const bytes = Number(response.headers.get("content-length"));
    if (bytes <= FREE_BYTES) return response;
    if (!await this.#downloads.acquire(bytes)) return busy("is sending too many large values");
    const release = () => this.#downloads.release(bytes);
    info.completed.then(release, release);
    return response;
  }
}

function busy(why: string): Response {
  return text(503, `this node ${why}: try again later, or ask another node`, { ...TRY_AGAIN, connection: "close" });
}

class ByteSemaphore {
  #bytes = 0;
  readonly #waiting: { readonly bytes: number; readonly resolve: (isAdmitted: boolean) => void }[] = [];
  #stallTimer: ReturnType<typeof setTimeout> | undefined;
  #isStalled = false;

  acquire(bytes: number): Promise<boolean> | boolean {
    if (this.#isStalled) return false;
    return new Promise((resolve) => {
      if (this.#waiting.push({ bytes, resolve }) === 1) this.release(0);
    });
  }

  release(bytes: number): void {
    this.#bytes -= bytes;
    this.#isStalled = false;
    while (this.#waiting.length > 0 && this.#bytes < MAX_BODY_BYTES) {
      const next = this.#waiting.shift()!;
      this.#bytes += next.bytes;
      next.resolve(true);
    }
    clearTimeout(this.#stallTimer);
    if (this.#waiting.length === 0) return;
    this.#stallTimer = setTimeout(() => {
      this.#isStalled = true;
      for (const { resolve } of this.#waiting.splice(0)) resolve(false);
    }, STALL_MS);
  }
}
