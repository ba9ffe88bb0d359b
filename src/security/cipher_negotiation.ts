import { isSigned, type MessageSecurity, PLAIN, type Protection } from "./message_security.ts";

/** A message to a node. */
export interface Letter {
  /** The message. */
  readonly bytes: Uint8Array;
  /** What to send as a datagram instead: the same message, with the question whether the node understands it. */
  readonly question: Uint8Array | null;
}

const NOTHING = new Uint8Array();

/**
 * Knows which nodes understand sealed messages. Those of the first release only read signed ones, which hide nothing. A node counts as one of
 * them only after it has refused a question, which nobody can do in its place. So dropped or repeated messages change nothing.
 */
export class CipherNegotiation {
  readonly #sealing = new Set<string>();
  /** When each of the others has refused. */
  readonly #signing = new Map<string, number>();
  readonly #questions = new Map<string, string>();

  /** `signedMs` is how long a refusal counts, and `allSeal` returns whether every node is known to understand sealed messages. */
  constructor(
    readonly seal: MessageSecurity,
    readonly signedMs: number = Infinity,
    readonly allSeal: () => boolean = () => false,
    readonly now: () => number = () => performance.now(),
  ) {}

  /** Protects a message to a node in a form that it understands. */
  write(node: string, payload: Uint8Array): Letter {
    const { seal } = this;
    const bytes = seal.seal(node, payload, this.#signs(node) ? seal.signedManner : seal.manner)!;
    const isKnown = seal.manner === PLAIN || this.#signs(node) || this.#sealing.has(node) || this.allSeal();
    return { bytes, question: isKnown ? null : this.#ask(node, bytes) };
  }

  /** Returns the question alone, for a message that does not fit into a datagram. */
  ask(node: string): Uint8Array {
    return this.#ask(node, this.seal.seal(node, NOTHING)!);
  }

  /** Call this when a message of the node has been opened. */
  heard(node: string, manner: Protection): void {
    // It may be an old recording, so this only raises the question again.
    if (isSigned(manner)) return void this.#sealing.delete(node);
    if (manner === PLAIN) return;
    this.#sealing.add(node);
    this.#signing.delete(node);
    this.#questions.delete(node);
  }

  /** Call this when a node refuses a request. Returns whether that was a question, so that the node is one of the first release. */
  refused(node: string, requestId: string): boolean {
    if (this.#questions.get(node) !== requestId) return false;
    this.#questions.delete(node);
    this.#signing.set(node, this.now());
    return true;
  }

  /** Call this when a node is silent. Another version may run there since. */
  doubt(node: string): void {
    this.#sealing.delete(node);
  }

  #signs(node: string): boolean {
    const refusedAtMs = this.#signing.get(node);
    return refusedAtMs !== undefined && this.now() - refusedAtMs < this.signedMs && this.seal.allowsSigned &&
      !this.allSeal();
  }

  #ask(node: string, sealed: Uint8Array): Uint8Array {
    const requestId = this.#questions.get(node) ?? crypto.randomUUID();
    this.#questions.set(node, requestId);
    return this.seal.ask(node, sealed, requestId);
  }
}
