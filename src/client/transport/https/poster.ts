// Sends one request to `/rpc`, and says what its answer or failure means.
import { HttpConnection, NotHttp } from "../../../system/net/http_connection.ts";
import { isNamed, osCode } from "../../../system/platform/errors.ts";
import { platform } from "../../../system/platform/platform.ts";
import { UNKNOWN_TOKEN } from "../../../system/security/token.ts";
import { type RelayReply, relayReply } from "../../../protocol/wire/relay.ts";

/** A firewall may silently drop a connection that is idle for longer. */
const MAX_IDLE_MS = 30_000;

export interface Post {
  readonly url: string;
  /** From the last `RelayReply`. */
  readonly rights: string | undefined;
  /** `null` for whichever node receives it. */
  readonly node: string | null;
  /** Called just before the request leaves. Returns its body; `null` if it is no longer needed. */
  readonly begin: () => string | null;
  readonly isLongPoll: boolean;
  /** Connections that have been idle for this long are closed instead of reused. */
  readonly maxIdleMs?: number | undefined;
  readonly signal: AbortSignal;
  /** Called whenever a part of the answer arrives. */
  readonly progressed?: () => void;
}

export interface Failure {
  /** The last three are faults of the request, not of the address. */
  readonly kind: "cancelled" | "lost" | "misconfigured" | "unauthorized" | "denied" | "too_large" | "invalid";
  readonly reason: string;
}

const CANCELLED: Failure = { kind: "cancelled", reason: "the request was cancelled" };

/** Keeps connections open for reuse. It never follows a redirect, which would hand the token to another address. */
export class Poster {
  /** By URL. The most recently used connection is last. */
  readonly #idle = new Map<string, HttpConnection[]>();

  async post(post: Post, token: string | undefined, ca: string | undefined): Promise<RelayReply | Failure> {
    const { url, rights, node, signal, progressed = () => {} } = post;
    const target = new URL(`${url}/rpc?${new URLSearchParams({ ...(node && { node }), ...(rights && { rights }) })}`);
    const headers = ["content-type: application/json", ...token ? [`authorization: Bearer ${token}`] : []];
    this.closeIdle(post.maxIdleMs);
    const idle = this.#idle.get(url) ?? [];
    this.#idle.set(url, idle);
    while (idle.at(-1)?.isClosed) idle.pop();
    let connection = idle.pop();
    const cancel = () => connection?.close();
    signal.addEventListener("abort", cancel);
    try {
      connection ??= await connect(target, signal, ca);
      signal.throwIfAborted();
      const body = post.begin();
      return body === null
        ? CANCELLED
        : interpret(url, token, ...await connection.post(target, headers, body, progressed));
    } catch (error) {
      cancel();
      return failureOf(url, signal.aborted ? new Error("it takes too long") : error as Error, ca);
    } finally {
      signal.removeEventListener("abort", cancel);
      if (connection?.isClosed === false) idle.push(connection);
    }
  }

  closeIdle(forMs: number = MAX_IDLE_MS): void {
    for (const idle of this.#idle.values()) {
      while (idle.length > 0 && performance.now() - idle[0]!.usedAtMs >= forMs) idle.shift()!.close();
    }
  }
}

async function connect({ protocol, hostname, port }: URL, signal: AbortSignal, ca?: string): Promise<HttpConnection> {
  const isTls = protocol === "https:";
  const address = { hostname: hostname.replace(/[[\]]/g, ""), port: Number(port || (isTls ? 443 : 80)) };
  return new HttpConnection(
    await (isTls ? platform.connectTls(address, signal, ca) : platform.connect(address, signal)),
  );
}

function interpret(url: string, token: string | undefined, status: number, body: string): RelayReply | Failure {
  if (status === 200 && body.startsWith("{")) {
    const reply: unknown = JSON.parse(body);
    if (relayReply(reply) === null) return reply as RelayReply;
  }
  // Quote only the first line up to any HTML, because a proxy may send a whole page.
  const line = /^[^<\r\n]{0,2000}/.exec(body)![0];
  const failure = (kind: Failure["kind"], text: string = line): Failure => ({
    kind,
    reason: `${url} answers with status ${status}${text && `: ${text}`}`,
  });
  if (status === 401) {
    const reason = token ? UNKNOWN_TOKEN : "the token is missing: name it with tokenFile or --token-file";
    return failure("unauthorized", reason);
  }
  // These words tell a node's refusal from a proxy's.
  if (status === 403 && line.startsWith("Permission denied")) return { kind: "denied", reason: line };
  if (status === 403) return failure("misconfigured");
  if (status === 400) return failure("invalid");
  if (status === 413) return failure("too_large", line || "raise the proxy's limit on request bodies to 2 MiB");
  if (status === 404 || status === 405) {
    const advice = "check that the path leads to the --http address of a node, and not to the page of an embedded one";
    return failure("misconfigured", `it has no /rpc; ${advice}`);
  }
  if (status >= 300 && status < 400) return failure("misconfigured", "redirects are not followed; use the final URL");
  return status === 200 ? failure("misconfigured", "that is not a node; check the URL") : failure("lost");
}

function failureOf(url: string, error: Error, ca: string | undefined): Failure {
  const code = osCode(error) ?? "";
  const text = error.message.trim() || code;
  const reason = `${url} does not answer (${text})`;
  if (error instanceof NotHttp) return { kind: "misconfigured", reason: `${reason}: check the port, and try https` };
  if (isNamed(error, "NotCapable")) return { kind: "misconfigured", reason: `Deno does not allow this: ${text}` };
  if (/CERT_|certificate\b/.test(code + text)) {
    const issuer = ca ? "that the CA file has its issuer" : "name its issuer with caFile or --ca-file";
    // `openssl req -x509` marks its certificate as a CA. Deno's `node:tls` would accept that, but is unsafe: see
    // node_platform.ts.
    const advice = /CaUsedAsEndEntity/.test(text)
      ? "a node's certificate must not be marked as a CA, so make it with openssl's -addext basicConstraints=CA:FALSE"
      : `check its names and dates, and ${issuer}`;
    return { kind: "misconfigured", reason: `the certificate of ${url} is not trusted (${text}): ${advice}` };
  }
  if (/WRONG_VERSION_NUMBER|InvalidContentType/.test(code + text)) {
    return { kind: "misconfigured", reason: `${url} does not speak TLS: check the port, and the node's --http-cert` };
  }
  const mayNeedTls = url.startsWith("http:") && /closed/.test(text);
  return { kind: "lost", reason: mayNeedTls ? `${reason}: if it has TLS, use https` : reason };
}
