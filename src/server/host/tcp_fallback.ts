/** How long a peer's request for TCP, or a local overload, stays in effect. */
const FALLBACK_MS = 3000;
const REQUEST_INTERVAL_MS = 500;

/**
 * Tracks when small messages need TCP too. A node requests that by sending an empty line before a message. Merely
 * receiving a message over TCP is not a request, or two nodes would keep each other on TCP forever.
 */
export class TcpFallback {
  readonly #receivedAtMs = new Map<string, number>();
  readonly #sentAtMs = new Map<string, number>();
  #overloadedAtMs: number | null = null;

  /** Called when client traffic may overflow the UDP receive buffer, which would also drop the peers' votes. */
  onOverload(): void {
    this.#overloadedAtMs = performance.now();
  }

  onRequest(peer: string): void {
    this.#receivedAtMs.set(peer, performance.now());
  }

  isRequestedBy(peer: string): boolean {
    const atMs = this.#receivedAtMs.get(peer);
    return atMs !== undefined && performance.now() - atMs < FALLBACK_MS;
  }

  /** Returns whether a request to this peer is due, and if so records it as sent. */
  shouldRequest(peer: string): boolean {
    if (this.#overloadedAtMs === null) return false;
    const nowMs = performance.now();
    if (nowMs - this.#overloadedAtMs > FALLBACK_MS) this.#overloadedAtMs = null;
    if (nowMs - (this.#sentAtMs.get(peer) ?? -Infinity) < REQUEST_INTERVAL_MS) return false;
    this.#sentAtMs.set(peer, nowMs);
    return true;
  }
}
