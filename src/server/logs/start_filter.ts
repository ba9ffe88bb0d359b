import type { Message } from "../host/log.ts";
import type { Direction } from "./idle_filter.ts";
import type { Entry } from "../../store/entry.ts";
import type { Member } from "../../store/members.ts";

/** Printed in place of the hidden messages. */
export const START_NOTICE = "new node: it looks for its cluster; --verbose shows those messages";

/** How long messages stay hidden. A normal admission takes less time. */
const SETTLE_MS = 5000;
/** Limits the messages of phase 1 that are kept. */
const MAX_HELD = 16;

/** Hides the messages with which a new node finds its cluster, so that the first proposal stands out. */
export class StartFilter {
  /** Whether clients have begun to use the cluster. The filter must then be discarded. */
  isOver = false;
  /** Until when messages are hidden. */
  #untilMs: number;
  /** This node's storage ID, while it asks for admission. Meanwhile, a client does not end the hiding. */
  #applicant: string | null = null;
  /** The latest instance whose round serves a client. It is shown even while other messages are hidden. */
  #shownInstance: number | null = null;
  readonly #peers = new Set<string>();
  /**
   * Recent messages of phase 1, held back because only the later accept shows whether the round serves a client and
   * should be printed.
   */
  #held: { readonly instanceNumber: number; readonly print: () => void }[] = [];

  constructor(private readonly now: () => number) {
    this.#untilMs = now() + SETTLE_MS;
  }

  /**
   * Call this for every message, even a hidden one. A new peer's first message restarts the hiding, for its admission.
   * So does this node's request to join: `ClusterLog` says why it waits, and repeated messages would push that off the
   * screen.
   */
  observe(direction: Direction, peer: string, message: Message): void {
    if (!("type" in message)) return;
    if (direction === "sent") {
      if (message.type !== "join" || message.for) return;
      this.#applicant = message.memory;
    } else {
      if (message.type === "snapshot") this.#noteAdmitted(message.snapshot.members.members);
      if (this.#peers.has(peer)) return;
      this.#peers.add(peer);
    }
    this.#untilMs = this.now() + SETTLE_MS;
  }

  /** Call this for every decision. */
  chosen({ members = [] }: Entry): void {
    this.#noteAdmitted(members.filter((change) => change.kind === "admit"));
  }

  #noteAdmitted(members: readonly Pick<Member, "memory">[]): void {
    if (members.some(({ memory }) => memory === this.#applicant)) this.#applicant = null;
  }

  /** Calls `print` now, later or never. */
  pass(message: Message, print: () => void): void {
    const isForClient = servesClient(message);
    if (isForClient && (this.#applicant === null || this.now() >= this.#untilMs)) this.isOver = true;
    if (!("type" in message)) return print();
    if (isForClient && message.type === "accept") this.#shownInstance = message.instanceNumber;
    const isShown = isForClient || ("proposalId" in message && message.instanceNumber === this.#shownInstance);
    if (isShown || this.now() >= this.#untilMs) {
      for (const held of this.#held.splice(0)) {
        if ("proposalId" in message && held.instanceNumber === message.instanceNumber) held.print();
      }
      return print();
    }
    if (message.type !== "prepare" && message.type !== "promise" && message.type !== "nack") return;
    if (this.#held.push({ instanceNumber: message.instanceNumber, print }) > MAX_HELD) this.#held.shift();
  }
}

function servesClient(message: Message): boolean {
  if (!("type" in message)) return "operation" in message;
  if (message.type === "accept") return Boolean(message.value.operations?.length);
  return message.type === "forward" && message.updates.length > 0;
}
