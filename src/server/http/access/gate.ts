import { InFlightMap } from "../../../common/in_flight_map.ts";
import { type Token, type TokenSource, UNKNOWN_TOKEN } from "../../../system/security/token.ts";
import { RequestError, type RequestHeaders } from "../requests.ts";
import type { StoreOptions } from "../store.ts";
import type { Audit } from "./audit.ts";
import type { TokenLimits } from "./token_limits.ts";

/** The caller of a cluster without a secret. Whoever reaches such a node's own port has these rights anyway. */
const ANYBODY: Token = { name: null, read: [], write: [""] };

/** The tokens of a node that has a secret, but no token file. */
export const NO_TOKENS: TokenSource = { find: () => null, onChange: () => {} };

interface AccessRules {
  /**
   * Whether values may be served without TLS and a token: the address is loopback, or the option `trustsNetwork` is
   * set.
   */
  readonly isLocal: boolean;
  readonly isEncrypted: boolean;
  /** The valid tokens. They are absent only in a cluster without a secret, where requests need none. */
  readonly tokens?: TokenSource | undefined;
  readonly limits?: TokenLimits | null;
  readonly audit?: Audit | undefined;
}

/** Identifies the callers of one service. */
export class Gate {
  /** Counts the changes of the tokens. */
  generation = 0;
  /** One callback for each open request, which checks its rights again when the tokens change. */
  readonly reviews: InFlightMap<object, () => void> = new InFlightMap();

  constructor(readonly store: StoreOptions, readonly rules: AccessRules) {
    rules.tokens?.onChange(() => {
      this.generation++;
      for (const review of [...this.reviews.values()]) review();
    });
  }

  /** The reason why this address serves no values to anyone; `null` if it serves them. */
  get closedBecause(): string | null {
    const { isLocal, isEncrypted, tokens } = this.rules;
    if (isLocal || (isEncrypted && tokens)) return null;
    return "values are served on loopback addresses only, or with a secret, --http-tokens and --http-cert";
  }

  identify(secret: string | null): Token | null {
    const { tokens } = this.rules;
    return tokens === undefined ? ANYBODY : secret === null ? null : tokens.find(secret);
  }

  /** Returns the refusal for a caller whom `identify` does not know. */
  refusalOf(secret: string | null): RequestError {
    if (this.rules.tokens === NO_TOKENS) {
      const why = "the cluster has a secret, so HTTP needs a token, and this node has none";
      const next = "create one with `paxos token add`, and start the node with --http-tokens (httpTokens in runNode)";
      return new RequestError(`Permission denied: ${why}: ${next}`, 403);
    }
    const why = secret ? UNKNOWN_TOKEN : "send the token of this service, as in: Authorization: Bearer TOKEN";
    return new RequestError(`Permission denied: ${why}`, 401, { "www-authenticate": 'Bearer realm="paxos"' });
  }
}

export function bearerOf(headers: RequestHeaders): string | null {
  // The scheme is case-insensitive (RFC 9110, section 11.1).
  return /^bearer +(.*)$/is.exec(headers.get("authorization") ?? "")?.[1] ?? null;
}
