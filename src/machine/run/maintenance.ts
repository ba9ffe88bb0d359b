import { isResultKey } from "../timers/timer_rows.ts";
import type { Hello } from "../../protocol/messages.ts";
import { commandOf } from "../timers/timer_queue.ts";
import { describeText } from "../../store/entry_text.ts";
import { AnswerExpiry } from "./commands/answer_expiry.ts";
import { recurrenceCall } from "../timers/recurrences.ts";
import { isMigration } from "./maintenance_updates.ts";
import type { CommitResult, MaintenanceCall } from "../../store/operations.ts";
import { fnv1a } from "../../common/hash.ts";
import type { MachineNode } from "./runtime_node.ts";

/** The pause after maintenance was refused, so that a persistent failure does not fill the chain with retries. */
const RETRY_MS = 5000;
/** How often recurrences are checked. Checking after every entry would slow down commands. */
const COMPARE_INTERVAL_MS = 100;
/** How much of a timer's command is logged, in characters. */
const MAX_LOGGED = 200;
/** How many failures of one entry are logged singly, if their rows have the details. */
const MAX_LINES = 5;

/**
 * Decides which maintenance a machine's rows need next, apart from migrations. `BackgroundWork` proposes it.
 *
 * @internal
 */
export class Maintenance {
  readonly answerExpiry: AnswerExpiry;
  #retryAtMs = -Infinity;
  #compareAtMs = -Infinity;

  constructor(private readonly node: MachineNode) {
    this.answerExpiry = new AnswerExpiry(node);
  }

  heartbeatFields(): Pick<Hello, "recurring"> {
    const { recurring } = this.node.state.program;
    return recurring.length > 0 ? { recurring: fnv1a(JSON.stringify(recurring)) } : {};
  }

  next(): MaintenanceCall | null {
    const { env, state: { program, store } } = this.node;
    if (env.now() < Math.max(this.#retryAtMs, this.#compareAtMs)) return null;
    const update = recurrenceCall(store.rows, program.recurring);
    if (update !== null && this.#isDeclaredByQuorum) return update;
    this.#compareAtMs = env.now() + COMPARE_INTERVAL_MS;
    return null;
  }

  nextExpiry(now: number): MaintenanceCall | null {
    return this.node.env.now() < this.#retryAtMs ? null : this.answerExpiry.next(now);
  }

  /**
   * Whether a quorum declares the same recurrences as this node. Without this condition, nodes with different builds
   * would keep undoing each other's recurrences.
   */
  get #isDeclaredByQuorum(): boolean {
    const { recurring } = this.heartbeatFields();
    return this.node.state.members.hasQuorum((name) => {
      const hello = this.node.membership.heartbeats.of(name);
      return name === this.node.name || (hello !== null && hello.recurring === recurring);
    });
  }

  /**
   * Logs the timers of an entry that have failed. A timer that still has its row was only deferred, as for lack of
   * space, and is not logged here.
   */
  applied(results: readonly CommitResult[]): void {
    const { env, out, state: { store } } = this.node;
    this.answerExpiry.applied(results);
    let count = 0;
    for (const result of results) {
      const { call } = result.operation;
      if (result.kind !== "refused" || call.kind === "command" || call.kind === "batch" || isMigration(call)) continue;
      if (call.kind === "maintenance") this.#retryAtMs = env.now() + RETRY_MS;
      else if (store.rows.get(call.key) !== undefined) continue;
      if (++count > MAX_LINES) continue;
      const key = call.kind === "timer" ? call.key : "of maintenance";
      const subject = isResultKey(key) ? "an action's result" : "the timer";
      out.put({
        kind: "trouble",
        text: `${subject} ${describeText(call.text, MAX_LOGGED)} has failed: ${result.text}`,
        redactedText: `${subject} ${key} (${commandOf(call.text)}) has failed`,
      });
    }
    if (count > MAX_LINES) out.put({ kind: "trouble", text: `${count} timers have failed at once: see paxos status` });
  }
}
