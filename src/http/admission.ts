import { MAX_COMMAND_BYTES, MAX_UPDATE_BYTES } from "../state/limits.ts";
import { longBodyBytes, text, TRY_AGAIN } from "./responses.ts";

/** Maximum number of requests in progress, including long polls. */
export const MAX_HTTP_REQUESTS = 10_000;
/** Total size of the large bodies in transit, in each direction. */
export const MAX_BODY_BYTES = 4_000_000;
/** Smaller bodies never wait. */
const FREE_BYTES = 2048;
/** Waiting bodies are refused if no transfer has finished for this long. */
const STALL_MS = 5000;

/** How to give up each request's share of the memory for uploads. */
const uploadShares = new WeakMap<Request, () => void>();
const reads = new WeakSet<Request>();

/** Treats a request whose body has been read like a GET, so that it does not hold up uploads while it waits. */
export function admitAsRead(request: Request): void {
  reads.add(request);
  endUpload(request);
}

function endUpload(request: Request): void {
  uploadShares.get(request)?.();
  uploadShares.delete(request);
}

/** Bounds the requests in progress and the memory of their bodies. Large bodies take turns. */
export class Admission {
  #requests = 0;
  readonly #uploads = new ByteSemaphore();
  readonly #downloads = new ByteSemaphore();

  async handle(
    request: Request,
    info: { readonly completed: Promise<void> },
    handler: () => Response | Promise<Response>,
  ): Promise<Response> {
    if (this.#requests >= MAX_HTTP_REQUESTS) return busy(`has ${MAX_HTTP_REQUESTS} requests in progress`);
    this.#requests++;
    try {
      const isGet = request.method === "GET";
      const uploadBytes = isGet ? 0 : expectedBytes(request);
      const response = await (uploadBytes > FREE_BYTES ? this.#upload(request, uploadBytes, handler) : handler());
      const bytes = longBodyBytes(response);
      // Only a read's response may be replaced by a refusal, because a write has taken effect by then.
      // Consul's read-only transactions use PUT. Like all its reads, they return an index.
      const mayWait = bytes > FREE_BYTES && (isGet || reads.has(request) || response.headers.has("x-consul-index"));
      return mayWait ? await this.#download(response, bytes, info) : response;
    } finally {
      this.#requests--;
    }
  }

  async #upload(request: Request, bytes: number, handler: () => Response | Promise<Response>): Promise<Response> {
    const [{ signal }, untilMs] = [request, performance.now() + STALL_MS];
    const isAdmitted = await this.#uploads.acquire(bytes);
    if (isAdmitted) uploadShares.set(request, () => this.#uploads.release(bytes));
    try {
      // After a long wait the client may have retried elsewhere, and this copy could overwrite a later write.
      const isFresh = !signal.aborted && performance.now() < untilMs;
      return isAdmitted && isFresh ? await handler() : busy("is receiving too many large values");
    } finally {
      endUpload(request);
    }
  }

  async #download(response: Response, bytes: number, info: { readonly completed: Promise<void> }): Promise<Response> {
    if (!await this.#downloads.acquire(bytes)) return busy("is sending too many large values");
    const release = () => this.#downloads.release(bytes);
    info.completed.then(release, release);
    return response;
  }
}

/** Most bodies of unknown length are small. At the full limit, two of them would hold up all others. */
function expectedBytes(request: Request): number {
  const length = request.headers.get("content-length") ?? (request.body === null ? 0 : MAX_COMMAND_BYTES);
  return Math.min(Number(length), MAX_UPDATE_BYTES);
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
