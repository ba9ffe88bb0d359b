// Suggests other nodes to a user who has named one that does not answer.
import type { PaxosClient } from "../../client/client.ts";
import { BRIEF_STATUS } from "../../protocol/requests.ts";
import { platform } from "../../system/platform/platform.ts";

/** Most commands end sooner, and cause no further requests. */
const DELAY_MS = 200;
const STATUS_MS = 5000;

/** Finds out which nodes answer while a command waits for one of them, so that its failure is not delayed. */
export class OtherNodes implements Disposable {
  /** For each node that has answered, whether it votes. */
  readonly #answering = new Map<string, boolean>();
  readonly #stopTimer: () => void;

  constructor(private readonly client: PaxosClient, private readonly named: string) {
    this.#stopTimer = platform.startTimer(DELAY_MS, () => {
      for (const name of client.nodes) {
        // The command reports its own errors, and may close the client first.
        client.status(name, { ...BRIEF_STATUS, timeoutMs: STATUS_MS })
          .then((status) => status && this.#answering.set(name, status.votes), () => {});
      }
    });
  }

  /** `null` if the named node has answered, or if the others are too few to serve the command either. */
  get suggestion(): string | null {
    const voters = [...this.#answering].filter(([, votes]) => votes).map(([name]) => name);
    if (voters.length <= this.client.nodes.length / 2 || this.#answering.has(this.named)) return null;
    const others = voters.sort().join(" or ");
    return `node ${this.named} does not answer: name ${others} instead, or name no node to use any that answers`;
  }

  [Symbol.dispose](): void {
    this.#stopTimer();
  }
}
