// Authorization for reading and writing values over HTTP.
import { text } from "./responses.ts";

/** The certificate of the service, as PEM. */
export interface Certificate {
  /** The certificate chain. */
  readonly cert: string;
  /** Its private key. */
  readonly key: string;
}

export interface AccessRules {
  /** Whether the service is bound to a loopback address. */
  readonly isLocal: boolean;
  /** Whether connections are encrypted. */
  readonly isEncrypted: boolean;
  /** The token that clients must send, if there is one. */
  readonly token: string | null;
  /** Whether a client without a token may write. */
  readonly mayWrite: boolean;
}

/** Returns an error response if the request may not read values; otherwise `null`. `given` replaces the bearer token. */
export function readRefusal(
  { isLocal, isEncrypted, token }: AccessRules,
  headers: Headers,
  given: string | null = null,
): Response | null {
  if (!isLocal && !isEncrypted) {
    return text(403, "values are served on loopback addresses only, or with --http-cert and --http-token");
  }
  if (token === null && !isLocal) {
    return text(403, "values are served to other hosts only with a token: start this node with --http-token");
  }
  return tokenRefusal(token, headers, given);
}

/** Returns a 401 response if a token is required and the request lacks it; otherwise `null`. */
export function tokenRefusal(token: string | null, headers: Headers, given: string | null = null): Response | null {
  if (token === null || isToken(given === null ? headers.get("authorization") : `Bearer ${given}`, token)) return null;
  return text(401, "send the token of this service, as in: Authorization: Bearer TOKEN", {
    "www-authenticate": 'Bearer realm="paxos"',
  });
}

/** Returns a 403 response if access is read-only; otherwise `null`. Assumes that `readRefusal` has passed. */
export function writeRefusal({ token, mayWrite }: AccessRules): Response | null {
  if (token !== null || mayWrite) return null;
  return text(
    403,
    "the cluster has a secret, but HTTP clients are not authenticated: start this node with --http-write to allow writes",
  );
}

/** Compares in constant time to avoid a timing side channel. */
function isToken(header: string | null, token: string): boolean {
  // The scheme is case-insensitive (RFC 9110, section 11.1).
  const [given, expected] = [header?.replace(/^bearer +/i, "Bearer ") ?? "", `Bearer ${token}`];
  let difference = given.length ^ expected.length;
  for (let i = 0; i < expected.length; i++) difference |= given.charCodeAt(i) ^ expected.charCodeAt(i);
  return difference === 0;
}
