import { isSigned, type MessageSecurity, PLAIN, type Protection } from "./message_security.ts";

export interface OutgoingMessage {
  readonly bytes: Uint8Array;
  /**
   * The same message wrapped in a probe, to send over UDP instead while the node's support for encryption is unknown.
   */
  readonly question: Uint8Array | null;
}

const EMPTY = new Uint8Array();

/**
 * Compatibility with nodes of 0.1 (protocol version 1), which read only signed plaintext. A node gets plaintext only
 * after its authenticated refusal of a fresh probe, so dropping or replaying messages cannot force a downgrade.
 */
export class CipherNegotiation {
  readonly #encrypting = new Set<string>();
  /** When each version 1 node refused its probe. */
  readonly #signing = new Map<string, number>();
  readonly #probeIds = new Map<string, string>();

  /**
   * `signedMs` is how long a downgrade lasts. `allEncrypt` returns whether every node is known to support encryption.
   */
  constructor(
    readonly seal: MessageSecurity,
    readonly signedMs: number = Infinity,
    readonly allEncrypt: () => boolean = () => false,
    readonly now: () => number = () => performance.now(),
  ) {}

  /** Protects a message to a node in a form that it understands. */
  write(node: string, payload: Uint8Array): OutgoingMessage {
    const { seal } = this;
    const bytes = seal.seal(node, payload, this.#isDowngraded(node) ? seal.signedProtection : seal.protection)!;
    const isKnown = seal.protection === PLAIN || this.#isDowngraded(node) || this.#encrypting.has(node) ||
      this.allEncrypt();
    return { bytes, question: isKnown ? null : this.#probe(node, bytes) };
  }

  /** Returns an empty probe, for use when the message itself is too large for a datagram. */
  ask(node: string): Uint8Array {
    return this.#probe(node, this.seal.seal(node, EMPTY)!);
  }

  /** Records the protection of a valid message from the node. */
  heard(node: string, protection: Protection): void {
    // This may be a replay, so probe again instead of downgrading.
    if (isSigned(protection)) return void this.#encrypting.delete(node);
    if (protection === PLAIN) return;
    this.#encrypting.add(node);
    this.#signing.delete(node);
    this.#probeIds.delete(node);
  }

  /** Downgrades the node if the refused request was its pending probe. Returns whether it was. */
  refused(node: string, requestId: string): boolean {
    if (this.#probeIds.get(node) !== requestId) return false;
    this.#probeIds.delete(node);
    this.#signing.set(node, this.now());
    return true;
  }

  /** Resumes probing a silent node, which may have been rolled back to 0.1. */
  doubt(node: string): void {
    this.#encrypting.delete(node);
  }

  #isDowngraded(node: string): boolean {
    const refusedAtMs = this.#signing.get(node);
    return refusedAtMs !== undefined && this.now() - refusedAtMs < this.signedMs && this.seal.allowsSigned &&
      !this.allEncrypt();
  }

  #probe(node: string, encrypted: Uint8Array): Uint8Array {
    const requestId = this.#probeIds.get(node) ?? crypto.randomUUID();
    this.#probeIds.set(node, requestId);
    return this.seal.probe(node, encrypted, requestId);
  }
}
