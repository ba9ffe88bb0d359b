import { InFlightMap } from "../../../node/state/in_flight_map.ts";
import { type Token, type TokenSource, UNKNOWN_TOKEN } from "../../../system/security/token.ts";
import { RequestError, type RequestHeaders } from "../requests.ts";
import type { StoreOptions } from "../store.ts";
import type { Audit } from "./audit.ts";
import { keyOfCall } from "./calls.ts";
import { covers } from "./rights.ts";
import type { TokenLimits } from "./token_limits.ts";
import { MACHINE_PREFIX } from "../../../node/state/machine_keys.ts";

export const NEEDS_HTTP_WRITE =
  "the cluster has a secret, but HTTP clients are not authenticated: start this node with --http-write to allow writes";

export interface AccessRules {
  /**
   * Whether values may be served without TLS and a token: the address is loopback, or the option `trustsNetwork` is
   * set.
   */
  readonly isLocal: boolean;
  readonly isEncrypted: boolean;
  /** The valid tokens. If absent, requests need no token. */
  readonly tokens?: TokenSource | undefined;
  readonly limits?: TokenLimits | null;
  /** Whether a client without a token may write. */
  readonly mayWrite: boolean;
  readonly audit?: Audit | undefined;
}

/** Identifies the callers of one service. */
export class Gate {
  /** Counts the changes of the tokens. */
  generation = 0;
  /** One callback for each open request, which checks its rights again when the tokens change. */
  readonly reviews: InFlightMap<object, () => void> = new InFlightMap();
  readonly #anonymous: Token;

  constructor(readonly store: StoreOptions, readonly rules: AccessRules) {
    this.#anonymous = { name: null, read: rules.mayWrite ? [] : [""], write: rules.mayWrite ? [""] : [] };
    rules.tokens?.onChange(() => {
      this.generation++;
      for (const review of [...this.reviews.values()]) review();
    });
  }

  /** The reason why this address serves no values to anyone; `null` if it serves them. */
  get closedBecause(): string | null {
    const { isLocal, isEncrypted, tokens } = this.rules;
    if (isLocal || (isEncrypted && tokens)) return null;
    return isEncrypted
      ? "values are served to other hosts only with a token: start this node with --http-token"
      : "values are served on loopback addresses only, or with --http-cert and --http-token";
  }

  identify(secret: string | null): Token | null {
    const { tokens } = this.rules;
    return tokens === undefined ? this.#anonymous : secret === null ? null : tokens.find(secret);
  }

  visibleCalls(secret: string | null): (kind: "commands" | "queries", name: string) => boolean {
    if (this.rules.tokens === undefined) return () => true;
    const token = this.closedBecause === null ? this.identify(secret) : null;
    return (kind, name) => token !== null && covers(token, "read", { key: keyOfCall(kind, name) ?? MACHINE_PREFIX });
  }
}

export function bearerOf(headers: RequestHeaders): string | null {
  // The scheme is case-insensitive (RFC 9110, section 11.1).
  return /^bearer +(.*)$/is.exec(headers.get("authorization") ?? "")?.[1] ?? null;
}

export function unauthorized(secret: string | null): RequestError {
  const why = secret ? UNKNOWN_TOKEN : "send the token of this service, as in: Authorization: Bearer TOKEN";
  return new RequestError(`Permission denied: ${why}`, 401, { "www-authenticate": 'Bearer realm="paxos"' });
}
