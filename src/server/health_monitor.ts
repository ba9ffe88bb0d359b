import type { Diagnostic, DiagnosticKind } from "../node/diagnostic.ts";
import { type Clocks, SYSTEM_CLOCKS } from "../platform/clock.ts";
import type { Refused } from "../security/message_security.ts";
import { isClientName } from "../security/secret.ts";

/** How often the clocks are compared, in milliseconds. */
export const WATCH_INTERVAL_MS = 1000;
/** A save that takes longer than this is reported, in milliseconds. */
export const SLOW_SAVE_MS = 1000;
/** A larger difference between the two clocks is reported as a jump, in milliseconds. */
export const CLOCK_JUMP_MS = 1000;
/** A process that was blocked for longer than this is reported, in milliseconds. */
export const STANDSTILL_MS = 2000;

/** How long to report a problem after it last happened, in milliseconds. */
const TOLD_MS: Readonly<Partial<Record<DiagnosticKind, number>>> = {
  slow_disk: 60_000,
  clock_jump: 600_000,
  stood_still: 60_000,
  wrong_secret: 15_000,
  other_configuration: 15_000,
  other: 15_000,
};

/** Problems with messages that are dropped. */
const OF_DROPPED: readonly DiagnosticKind[] = ["wrong_secret", "other_configuration"];

/** How many problems to remember. Anybody can make up names and addresses. */
const MAX_SEEN = 64;

/** A peer that does not answer. */
export interface SilentPeer {
  readonly name: string;
  /** Where it should be. */
  readonly addresses: readonly string[];
}

/** A problem, and when it last happened. */
type Seen = Diagnostic & { readonly atMs: number };

/**
 * Notices problems with the machine and the network, which the node itself cannot see. They appear in the status of the node, and once in
 * its log.
 */
export class HealthMonitor {
  readonly #name: string;
  readonly #clocks: Clocks;
  readonly #tell: (text: string) => void;
  /** The key is the kind and the peer. */
  readonly #seen = new Map<string, Seen>();
  /** The last problem with each sender whose messages are dropped, by its name or its address. */
  readonly #dropped = new Map<string, Seen>();
  #lookedAtMs: number;
  #offsetMs: number;
  /** How long saves took since the last check, in milliseconds. */
  #savingMs = 0;

  /** `name` is the name of the node. `tell` is called when a problem begins. */
  constructor(name: string, tell: (text: string) => void, clocks: Clocks = SYSTEM_CLOCKS) {
    this.#name = name;
    this.#clocks = clocks;
    this.#tell = tell;
    this.#lookedAtMs = clocks.monotonicMs();
    this.#offsetMs = clocks.wallMs() - this.#lookedAtMs;
  }

  /** Compares the clocks. Call it every `WATCH_INTERVAL_MS`. */
  look(): void {
    const nowMs = this.#clocks.monotonicMs();
    const offsetMs = this.#clocks.wallMs() - nowMs;
    const jumpMs = offsetMs - this.#offsetMs;
    const stillMs = nowMs - this.#lookedAtMs - WATCH_INTERVAL_MS - this.#savingMs;
    this.#lookedAtMs = nowMs;
    this.#offsetMs = offsetMs;
    this.#savingMs = 0;
    if (Math.abs(jumpMs) >= CLOCK_JUMP_MS) {
      const way = jumpMs > 0 ? "forward" : "back";
      this.#see(
        "clock_jump",
        this.#name,
        `the wall clock of node ${this.#name} jumped ${way} by ${seconds(Math.abs(jumpMs))}`,
      );
    }
    if (stillMs >= STANDSTILL_MS) {
      this.#see("stood_still", this.#name, `the process of node ${this.#name} stood still for ${seconds(stillMs)}`);
    }
  }

  /** Call this after each save, with its duration. */
  saved(saveMs: number): void {
    this.#savingMs += saveMs;
    if (saveMs < SLOW_SAVE_MS) return;
    this.#see("slow_disk", this.#name, `the disk of node ${this.#name} is slow: a save took ${seconds(saveMs)}`);
  }

  /** Call this when a message does not prove that its sender knows the secret. */
  unproved(address: string, refusal: Refused): void {
    const { sender } = refusal;
    const who = sender === null ? "" : isClientName(sender) ? " of a client" : ` of node ${sender}`;
    const [kind, what] = faultOf(refusal);
    const text = `datagrams${who} from ${address} ${what}, so node ${this.#name} drops them`;
    this.#drop(address, kind, null, text);
  }

  /** Call this after each look at the secret file, with the reason why it cannot be used, or `null`. */
  readSecrets(trouble: string | null): void {
    if (trouble === null) return void this.#seen.delete(`other ${this.#name}`);
    this.#see(
      "other",
      this.#name,
      `node ${this.#name} keeps the secrets that it had. ${trouble.replace(/\.$/, "")}`,
    );
  }

  /** Call this when a node has another configuration. If that may pass in a moment, only the status says so, and not the log. */
  differs(peer: string, how: string, mayPass = false): void {
    const text = `node ${peer} ${how}, so node ${this.#name} drops what it sends`;
    this.#drop(peer, "other_configuration", peer, text, mayPass);
  }

  /** Call this when such a difference has passed. */
  agrees(peer: string): void {
    this.#dropped.delete(peer);
  }

  /** Call this each time the host name of a peer cannot be found. */
  notFound(peer: string, why: string): void {
    this.#see("other", peer, `node ${this.#name} cannot reach node ${peer} yet: ${why.replace(/\.$/, "")}`);
  }

  /**
   * Returns the current and recent problems. Messages that are dropped are a problem only if they explain why a peer is silent: anybody can
   * send them.
   */
  troubles(silent: readonly SilentPeer[]): Diagnostic[] {
    const own = [...this.#seen.values()].filter(({ kind }) => !OF_DROPPED.includes(kind));
    const explaining = silent.flatMap(({ name, addresses }) =>
      [name, ...addresses].flatMap((sender) => {
        const dropped = this.#dropped.get(sender);
        return dropped === undefined ? [] : [{ ...dropped, about: name }];
      }).slice(0, 1)
    );
    const nowMs = this.#clocks.monotonicMs();
    return [...own, ...explaining].flatMap(({ kind, about, text, atMs }) => {
      const agoMs = nowMs - atMs;
      if (agoMs > (TOLD_MS[kind] ?? 0)) return [];
      return [{ kind, about, text: agoMs < 1000 ? text : `${text}, ${Math.round(agoMs / 1000)} s ago` }];
    });
  }

  #drop(sender: string, kind: DiagnosticKind, about: string | null, text: string, isQuiet = false): void {
    remember(this.#dropped, sender, { kind, about, text, atMs: this.#clocks.monotonicMs() });
    if (!isQuiet) this.#see(kind, about, text);
  }

  #see(kind: DiagnosticKind, about: string | null, text: string): void {
    const key = `${kind} ${about}`;
    const atMs = this.#clocks.monotonicMs();
    const before = this.#seen.get(key);
    const isNew = before === undefined || atMs - before.atMs > (TOLD_MS[kind] ?? 0);
    remember(this.#seen, key, { kind, about, text, atMs });
    if (isNew) this.#tell(text);
  }
}

/** Says what is wrong with datagrams that do not open. */
function faultOf({ refused, fingerprint }: Refused): [DiagnosticKind, string] {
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

function remember(all: Map<string, Seen>, key: string, seen: Seen): void {
  all.delete(key);
  all.set(key, seen);
  const [oldest] = all.keys();
  if (all.size > MAX_SEEN) all.delete(oldest!);
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
