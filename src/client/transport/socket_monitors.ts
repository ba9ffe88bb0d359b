// What a `SocketTransport` watches besides its requests: its TCP connections, and the secret file.
import { type ClientRequest, PING } from "../../protocol/requests.ts";
import type { Connection } from "../../system/net/connection.ts";
import { IDLE_TIMEOUT_MS } from "../../system/net/connections.ts";
import { platform } from "../../system/platform/platform.ts";
import { type AuthFailure, parseAuthFailure, parsePlaintextRefusal } from "../../system/security/auth_failures.ts";
import { fingerprintIn, type MessageSecurity, PLAIN, type Protection } from "../../system/security/message_security.ts";
import { MIN_RELOAD_INTERVAL_MS, RELOAD_INTERVAL_MS } from "../../system/security/secret_file.ts";
import type { Exchange, Pending } from "./exchange.ts";
import { largeBytesOf, WATCH_MS } from "./timing.ts";

type RefusedResponse = Parameters<typeof parseAuthFailure>[0];

/** How long an authentication failure is reported as the reason for a node's silence. */
const AUTH_FAILURE_MS = 3000;
/** How long a connection may be silent after a request until it gets a ping, and how often it is then checked. */
const SILENCE_MS = 100;
/** How long the answer to a ping may take. */
const PING_TIMEOUT_MS = 10_000;
/** The same once the node has answered a datagram, plus four of that round trip. TCP can retransmit several times. */
const SHORT_PING_TIMEOUT_MS = 1500;
/** A line that has not grown for this long has stalled. It is also the time that TCP gets to reach its speed. */
const STALL_MS = 1000;
/** 2 Mbit/s. At a lower rate a large value would miss the default timeout, and another node may have a better link. */
const MIN_BYTES_PER_MS = 250;
/** A duplicate that arrives within this time costs less than a new connection. */
const SHORT_DOWNLOAD_MS = 100;

export function isRead({ operation }: ClientRequest): boolean {
  return ["get", "list", "leases", "status", "watch", "changes"].includes(operation);
}

/** Whether the node may have dropped the TCP copy as a duplicate. Once an update is decided, each copy is answered. */
export function mayBeDuplicate({ request, onNoTcp }: Pending): boolean {
  return !isRead(request) && onNoTcp === undefined;
}

/** A relayed write is not marked as an upload by its caller. */
function isLargeWrite({ request, caller }: Pending): boolean {
  return caller.isUpload ?? ("update" in request && largeBytesOf(request.update) > 0);
}

/** Closes the connections that are dead, or that carry only a second copy of a large response. */
export class ConnectionMonitor {
  /** The last line in which a node has refused the client's secret, unless it has responded since. */
  readonly refusals = new Map<string, { readonly response: RefusedResponse; readonly atMs: number }>();
  readonly #nodes = new WeakMap<Connection, string>();
  /** The incomplete lines. One counts as stalled at `untilMs`, unless more of it arrives. */
  readonly #downloads = new Map<Connection, { readonly beganMs: number; readonly untilMs: number }>();
  /** The connections with an unanswered ping, and how to stop the timer of each. */
  readonly #pinged = new Map<Connection, () => void>();
  /** When each node was last seen to answer a ping only by datagram. Any line from it clears that. */
  readonly #silentAtMs = new Map<string, number>();

  constructor(
    private readonly exchange: Exchange,
    private readonly ping: (node: string, connection: Connection) => void,
  ) {}

  add(node: string, connection: Connection): void {
    this.#nodes.set(connection, node);
    connection.onPartialLine ??= (bytes) => this.#receivedPart(connection, bytes);
  }

  /** Returns whether the line may have responses. */
  received(line: Uint8Array, connection: Connection): boolean {
    const node = this.#nodes.get(connection)!;
    this.#downloads.delete(connection);
    this.#silentAtMs.delete(node);
    const response = parsePlaintextRefusal(line);
    if (response !== null) this.refusals.set(node, { response, atMs: performance.now() });
    return response === null;
  }

  closed(connection: Connection): void {
    this.#pinged.get(connection)?.();
    this.#pinged.delete(connection);
    this.#downloads.delete(connection);
    for (const pending of this.exchange.closed ? [] : this.#requestsOn(connection)) {
      const { node, request: { requestId } } = pending;
      this.exchange.tracker.doubt();
      if (!pending.isLiveQuery) pending.resume();
      // The node has probably stopped, and no other has this query. A refusal makes it move before the next check.
      else {pending.finish({
          result: "refused",
          cause: "busy",
          reason: `node ${node} has disconnected`,
          requestId,
          node,
        });}
    }
  }

  authFailureOf(node: string, security: MessageSecurity | null): AuthFailure | null {
    const refusal = this.refusals.get(node);
    if (refusal === undefined || performance.now() - refusal.atMs >= AUTH_FAILURE_MS) return null;
    const protection = security?.protection ?? PLAIN;
    return parseAuthFailure(refusal.response, node, protection === PLAIN ? null : fingerprintIn(protection));
  }

  isSilent(node: string): boolean {
    return performance.now() - (this.#silentAtMs.get(node) ?? -Infinity) < SHORT_PING_TIMEOUT_MS;
  }

  checkBeforeSending(pending: Pending, connection: Connection): void {
    const nowMs = performance.now();
    if (nowMs - Math.max(connection.usedAtMs, connection.heardAtMs) > IDLE_TIMEOUT_MS) return connection.close();
    if (nowMs - Math.max(pending.queuedAtMs, connection.heardAtMs) < SILENCE_MS) return;
    // A large write gets its ping in advance, because a later one would queue behind it.
    if (pending.connection === connection || isLargeWrite(pending)) this.closeIfDead(pending.node, connection);
  }

  checkBeforeParking(node: string, connection: Connection): void {
    if (performance.now() - connection.heardAtMs > WATCH_MS / 2) this.closeIfDead(node, connection);
  }

  /**
   * Pings the node, and closes the connection unless something arrives on it. Retransmissions then open another.
   * Silence alone proves nothing, because the node may be waiting for a change or a quorum.
   */
  closeIfDead(node: string, connection: Connection | null): void {
    if (connection?.isClosed !== false || this.#pinged.has(connection)) return;
    const { heardAtMs } = connection;
    const beganMs = performance.now();
    // The ping queues behind large writes, which may take any time.
    const uploads = this.#requestsOn(connection).filter(isLargeWrite);
    let timeoutMs = PING_TIMEOUT_MS;
    let isUp = false;
    // Counting the checks leaves out the time for which this process was paused.
    const check = (waitedMs: number): void => {
      if (connection.heardAtMs > heardAtMs) return void this.#pinged.delete(connection);
      if (isUp) this.#silentAtMs.set(node, performance.now());
      if (waitedMs >= timeoutMs) return connection.close();
      const nextMs = uploads.some(({ isOpen }) => isOpen) ? 0 : waitedMs + SILENCE_MS;
      this.#pinged.set(connection, platform.startTimer(SILENCE_MS, () => check(nextMs)));
    };
    check(0);
    this.ping(node, connection);
    this.exchange.ask(node, PING, SHORT_PING_TIMEOUT_MS).then((response) => {
      isUp = response !== null;
      // A stalled download keeps the long timeout, because it would have to begin again.
      if (isUp && !connection.hasPartialLine) timeoutMs = SHORT_PING_TIMEOUT_MS + 4 * (performance.now() - beganMs);
    }, () => {});
  }

  /**
   * Returns whether the answer to a read or a decided update may be on its way, and has begun by this time. An
   * incomplete line does not show which request it answers, so it counts for all on its connection.
   */
  isDownloading(pending: Pending, byMs: number = Infinity): boolean {
    const download = pending.connection === null ? undefined : this.#downloads.get(pending.connection);
    return download !== undefined && !mayBeDuplicate(pending) && download.beganMs <= byMs &&
      performance.now() < download.untilMs;
  }

  /** Like `isDownloading`, for the other nodes that the caller has asked. */
  isDownloadingElsewhere(pending: Pending, byMs?: number): boolean {
    return pending.caller.copies.some((copy) => copy !== pending && this.isDownloading(copy, byMs));
  }

  #receivedPart(connection: Connection, bytes: number): void {
    const nowMs = performance.now();
    const beganMs = this.#downloads.get(connection)?.beganMs ?? nowMs;
    const untilMs = Math.min(nowMs, beganMs + bytes / MIN_BYTES_PER_MS) + STALL_MS;
    if (this.#downloads.set(connection, { beganMs, untilMs }).size === 1 || nowMs - beganMs < SHORT_DOWNLOAD_MS) return;
    // All nodes answer a watch, and only closing the connection stops one.
    if (this.#requestsOn(connection).every((pending) => this.isDownloadingElsewhere(pending, beganMs))) {
      connection.close();
    }
  }

  #requestsOn(connection: Connection): Pending[] {
    return [...this.exchange.pending.values()].filter((pending) => pending.connection === connection);
  }
}

/** Follows a rotation of the secret. */
export class SecretMonitor {
  /** How the last requests were protected. */
  #protection: Protection = PLAIN;
  #stopTimer: (() => void) | undefined;

  constructor(private readonly exchange: Exchange, private readonly security: MessageSecurity) {}

  /** Reloads the secret file, sooner when retransmitting, because a rotated secret may be the cause. */
  reload(batch: readonly Pending[]): void {
    const { exchange, security } = this;
    security.refresh(batch.some(({ sent }) => sent > 1) ? MIN_RELOAD_INTERVAL_MS : RELOAD_INTERVAL_MS);
    if (security.protection === this.#protection) return;
    this.#protection = security.protection;
    // Responses use the secret of their request, which is being retired, so resend over TCP with the new one.
    for (const pending of [...exchange.pending.values()]) {
      pending.connection = null;
      pending.resume();
    }
  }

  /** Parked watches send nothing, so they need a timer to notice a rotation. */
  watchWhileParked(): void {
    this.#stopTimer ??= platform.startTimer(RELOAD_INTERVAL_MS / 2, () => {
      this.#stopTimer = undefined;
      this.reload([]);
      if ([...this.exchange.pending.values()].some(({ isParked }) => isParked)) this.watchWhileParked();
    });
  }

  close(): void {
    this.#stopTimer?.();
  }
}
