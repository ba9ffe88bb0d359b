import { type Diagnostic, diagnostic, type DiagnosticCode, type DiagnosticKind } from "../../protocol/diagnostic.ts";
import { PROTOCOL_VERSION } from "../../store/protocol_version.ts";
import { type Clocks, SYSTEM_CLOCKS } from "../../system/platform/clock.ts";
import type { Refused } from "../../system/security/message_security.ts";
import { isClientName } from "../../system/security/secret.ts";
import { setBounded } from "../../common/bounded_map.ts";

export const CHECK_INTERVAL_MS = 1000;
// Thresholds at which a diagnostic is raised.
const SLOW_SAVE_MS = 1000;
const SLOWER_THAN_PEERS_MS = 250;
const CLOCK_JUMP_MS = 1000;
const PAUSE_MS = 2000;

/** How long a diagnostic stays in the status after its last occurrence. */
const RETENTION_MS: Readonly<Partial<Record<DiagnosticKind, number>>> = {
  slow_disk: 60_000,
  clock_jump: 600_000,
  stood_still: 60_000,
  wrong_secret: 15_000,
  other_configuration: 15_000,
  other: 15_000,
};

const DROP_KINDS: readonly DiagnosticKind[] = ["wrong_secret", "other_configuration"];

/** Bounds memory use, because sender names and addresses can be forged. */
const MAX_RECORDS = 64;

export interface SilentPeer {
  readonly name: string;
  readonly addresses: readonly string[];
}

type Occurrence = Diagnostic & { readonly atMs: number };

/**
 * Detects host and network problems that the node cannot see. Each appears in the status, and is logged once when it
 * begins.
 */
export class HealthMonitor {
  /** Whether the node shares its process with an application. */
  isEmbedded = false;
  /** The members that were last heard with another protocol, however long ago. */
  withOtherProtocol: Set<string> = new Set();
  /** Keyed by code and subject. */
  readonly #seen = new Map<string, Occurrence>();
  /** The latest reason for dropping each sender's messages, keyed by name or address. */
  readonly #dropped = new Map<string, Occurrence>();
  #checkedAtMs: number;
  #offsetMs: number;
  /** Time spent saving since the last clock check, which does not count as a process pause. */
  #savingMs = 0;

  constructor(
    private readonly name: string,
    private readonly warn: (text: string) => void,
    private readonly clocks: Clocks = SYSTEM_CLOCKS,
  ) {
    this.#checkedAtMs = clocks.monotonicMs();
    this.#offsetMs = clocks.wallMs() - this.#checkedAtMs;
  }

  /**
   * Detects clock jumps and process pauses. Must be called every `CHECK_INTERVAL_MS`. `causeOf` may blame a state
   * machine's call.
   */
  checkClocks(causeOf?: (pausedMs: number) => string | null): void {
    const nowMs = this.clocks.monotonicMs();
    const offsetMs = this.clocks.wallMs() - nowMs;
    const jumpMs = offsetMs - this.#offsetMs;
    const pausedMs = nowMs - this.#checkedAtMs - CHECK_INTERVAL_MS - this.#savingMs;
    this.#checkedAtMs = nowMs;
    this.#offsetMs = offsetMs;
    this.#savingMs = 0;
    if (Math.abs(jumpMs) >= CLOCK_JUMP_MS) {
      const direction = jumpMs > 0 ? "forward" : "back";
      const text = `the wall clock of node ${this.name} jumped ${direction} by ${seconds(Math.abs(jumpMs))}`;
      this.#record("clock_jump", this.name, text);
    }
    const call = causeOf?.(pausedMs);
    if (pausedMs < PAUSE_MS) return;
    const suspect = this.isEmbedded ? ", or its application blocked the event loop" : "";
    const text = call
      ? `node ${this.name} spent ${seconds(pausedMs)} in ${call} of the state machine`
      : `the process of node ${this.name} was paused for ${seconds(pausedMs)}${suspect}`;
    const next = call
      ? "make that call faster, or split its work into several calls"
      : `find out what keeps the ${this.isEmbedded ? "application or " : ""}host of ${this.name} busy: uptime`;
    this.#record("stood_still", this.name, text, next);
  }

  saved(saveMs: number, isSlowerThanPeers = false): void {
    this.#savingMs += saveMs;
    if (saveMs < (isSlowerThanPeers ? SLOWER_THAN_PEERS_MS : SLOW_SAVE_MS)) return;
    this.#record("slow_disk", this.name, `the disk of node ${this.name} is slow: a save took ${seconds(saveMs)}`);
  }

  onAuthFailure(address: string, refusal: Refused): void {
    const { sender } = refusal;
    const who = sender === null ? "" : isClientName(sender) ? " of a client" : ` of node ${sender}`;
    const [code, what] = describeAuthFailure(refusal);
    const text = `datagrams${who} from ${address} ${what}, so node ${this.name} drops them`;
    this.#recordDrop(address, code, null, text);
  }

  /** `error` is why the secret file is unusable, or `null` after a successful reload. */
  onSecretsReload(error: string | null): void {
    if (error === null) return void this.#seen.delete(`unusable_secret ${this.name}`);
    const text = `node ${this.name} keeps its previous secrets. ${error.replace(/\.$/, "")}`;
    this.#record("unusable_secret", this.name, text, `correct the secret file on the host of ${this.name}`);
  }

  /**
   * Records that a peer's configuration differs. A possibly transient mismatch appears in the status but is not logged.
   */
  onMismatch(peer: string, mismatch: string, mayBeTransient = false): void {
    const text = `node ${peer} ${mismatch}, so node ${this.name} drops what it sends`;
    this.#recordDrop(peer, "other_configuration", peer, text, mayBeTransient);
  }

  /** Call this only for a member. `protocol` is `null` if its datagrams name none. */
  onOtherProtocol(peer: string, protocol: number | null): void {
    const theirs = protocol === null ? "an earlier protocol" : `protocol ${protocol}`;
    const ours = `protocol ${PROTOCOL_VERSION}`;
    const text = `node ${peer} has ${theirs}, and cannot work with node ${this.name}, which has ${ours}`;
    const toUpgrade = (protocol ?? 0) < PROTOCOL_VERSION ? peer : this.name;
    const next = `upgrade node ${toUpgrade}: the nodes of one release serve whenever they are a majority`;
    this.#record("other_protocol", toUpgrade, text, next, peer);
    this.withOtherProtocol.add(peer);
  }

  onSameProtocol(peer: string): void {
    if (this.withOtherProtocol.delete(peer)) this.#seen.delete(`other_protocol ${peer}`);
  }

  onMatch(peer: string): void {
    this.#dropped.delete(peer);
  }

  onLookupFailure(peer: string, why: string): void {
    const text = `node ${this.name} cannot reach node ${peer} yet: ${why.replace(/\.$/, "")}`;
    const next = `check the host name of node ${peer}, and that it resolves on the host of ${this.name}`;
    this.#record("lookup_failed", peer, text, next);
  }

  /**
   * Returns recent diagnostics. Anyone can send invalid messages, so drops are included only if they explain a silent
   * peer.
   */
  diagnostics(silent: readonly SilentPeer[]): Diagnostic[] {
    const own = [...this.#seen.values()].filter(({ kind }) => !DROP_KINDS.includes(kind));
    const explaining = silent.flatMap(({ name, addresses }) =>
      [name, ...addresses].flatMap((sender) => {
        const dropped = this.#dropped.get(sender);
        return dropped === undefined ? [] : [{ ...dropped, about: name }];
      }).slice(0, 1)
    );
    const nowMs = this.clocks.monotonicMs();
    return [...own, ...explaining].flatMap(({ atMs, ...found }) => {
      const { kind, text } = found;
      const agoMs = nowMs - atMs;
      if (agoMs > (RETENTION_MS[kind] ?? 0)) return [];
      return [{ ...found, text: agoMs < 1000 ? text : `${text}, ${Math.round(agoMs / 1000)} s ago` }];
    });
  }

  #recordDrop(sender: string, code: DiagnosticCode, about: string | null, text: string, isQuiet = false): void {
    setBounded(
      this.#dropped,
      sender,
      { ...diagnostic(code, about, text), atMs: this.clocks.monotonicMs() },
      MAX_RECORDS,
    );
    if (!isQuiet) this.#record(code, about, text);
  }

  /** A later occurrence with the same code and `subject` replaces this one. */
  #record(code: DiagnosticCode, about: string | null, text: string, next?: string, subject = about): void {
    // The advice stays out of the text, to which `diagnostics` appends the age.
    const found = { ...diagnostic(code, about, text), ...(next && { next }) };
    const key = `${code} ${subject}`;
    const atMs = this.clocks.monotonicMs();
    const before = this.#seen.get(key);
    const isNew = before === undefined || atMs - before.atMs > (RETENTION_MS[found.kind] ?? 0);
    setBounded(this.#seen, key, { ...found, atMs }, MAX_RECORDS);
    if (isNew) this.warn(code === "other_protocol" ? `${text}: ${next}` : text);
  }
}

function describeAuthFailure({ refused, fingerprint }: Refused): [DiagnosticCode, string] {
  switch (refused) {
    case "only a signature":
      return ["wrong_secret", "are only signed, which the secret file forbids"];
    case "no tag of the secret":
    case "a malformed question":
      return ["wrong_secret", "carry no tag of the secret"];
    case "an old secret":
      return ["wrong_secret", `carry the old secret ${fingerprint} (the sender needs the new secret file)`];
    case "another secret":
      return ["wrong_secret", `carry a tag of another secret, ${fingerprint}`];
    case "this node's own name":
      return ["other_configuration", "carry the name of their receiver"];
    case "a wrong tag of the secret":
      return fingerprint === null
        ? ["wrong_secret", "carry a tag of another secret"]
        : ["other_configuration", "name the right secret, but are damaged or meant for another node"];
  }
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
