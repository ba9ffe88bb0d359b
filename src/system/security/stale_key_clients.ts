import { setBounded } from "../../common/bounded_map.ts";
import type { StaleKeyClient } from "../../protocol/requests.ts";
import { fingerprintIn, isSigned, type MessageSecurity, type Protection } from "./message_security.ts";

/** How long to report a client after its last request, in milliseconds. */
export const STALE_CLIENT_TTL_MS = 600_000;
const MAX_CLIENTS = 1024;
const MAX_REPORTED = 32;

/** Tracks clients that do not encrypt with the primary secret, and that completing a rotation would lock out. */
export class StaleKeyClients {
  /** Keyed by client address, oldest first. */
  readonly #seen = new Map<string, { readonly host: string; readonly protection: Protection; readonly atMs: number }>();

  constructor(readonly security: MessageSecurity, readonly now: () => number = () => performance.now()) {}

  heard({ hostname: host, port }: Deno.NetAddr, protection: Protection): void {
    const isCurrent = this.#isCurrent(protection);
    if (isCurrent && this.#seen.size === 0) return;
    setBounded(this.#seen, `${host} ${port}`, isCurrent ? null : { host, protection, atMs: this.now() }, MAX_CLIENTS);
  }

  /** Returns the stale clients grouped by host, most recent first. */
  report(): StaleKeyClient[] {
    const found = new Map<string, StaleKeyClient>();
    for (const [client, { host, protection, atMs }] of [...this.#seen].reverse()) {
      const fingerprint = fingerprintIn(protection);
      const signs = isSigned(protection);
      const heardMs = Math.round(this.now() - atMs);
      const key = `${host} ${fingerprint} ${signs}`;
      if (heardMs > STALE_CLIENT_TTL_MS || this.#isCurrent(protection) || !this.security.allows(protection)) {
        this.#seen.delete(client);
      } else if (!found.has(key)) found.set(key, { host, fingerprint, signs, heardMs });
    }
    return [...found.values()].slice(0, MAX_REPORTED);
  }

  #isCurrent(protection: Protection): boolean {
    return !isSigned(protection) && fingerprintIn(protection) === this.security.fingerprints[0];
  }
}
