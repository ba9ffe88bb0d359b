import type { StaleKeyClient } from "../node/requests.ts";
import { fingerprintIn, isSigned, type MessageSecurity, type Protection } from "./message_security.ts";

/** How long to report a client after its last request, in milliseconds. */
export const STRAGGLER_MS = 600_000;
/** How many clients to remember, and how many machines to report. */
const [MAX_CLIENTS, MAX_REPORTED] = [1024, 32];

/** Remembers the clients that do not seal with the first secret of the node. A stricter secret file would cut them off. */
export class StaleKeyClients {
  /** By client, the latest last. */
  readonly #seen = new Map<string, { readonly host: string; readonly manner: Protection; readonly atMs: number }>();

  constructor(readonly seal: MessageSecurity, readonly now: () => number = () => performance.now()) {}

  /** Call this for each message of a client. */
  heard({ hostname: host, port }: Deno.NetAddr, manner: Protection): void {
    const isCurrent = this.#isCurrent(manner);
    if (isCurrent && this.#seen.size === 0) return;
    const client = `${host} ${port}`;
    this.#seen.delete(client);
    if (isCurrent) return;
    this.#seen.set(client, { host, manner, atMs: this.now() });
    const [oldest] = this.#seen.keys();
    if (this.#seen.size > MAX_CLIENTS) this.#seen.delete(oldest!);
  }

  /** Returns their machines, the latest first. */
  report(): StaleKeyClient[] {
    const found = new Map<string, StaleKeyClient>();
    for (const [client, { host, manner, atMs }] of [...this.#seen].reverse()) {
      const [fingerprint, signs, heardMs] = [fingerprintIn(manner), isSigned(manner), Math.round(this.now() - atMs)];
      const key = `${host} ${fingerprint} ${signs}`;
      if (heardMs > STRAGGLER_MS || this.#isCurrent(manner) || !this.seal.takes(manner)) this.#seen.delete(client);
      else if (!found.has(key)) found.set(key, { host, fingerprint, signs, heardMs });
    }
    return [...found.values()].slice(0, MAX_REPORTED);
  }

  #isCurrent(manner: Protection): boolean {
    return !isSigned(manner) && fingerprintIn(manner) === this.seal.fingerprints[0];
  }
}
