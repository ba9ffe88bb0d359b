import { isMigration, isSwitch, versionOfMigration } from "../run/maintenance_updates.ts";
import { causeOfCode } from "../../store/refusals.ts";
import type { CommitResult, Invocation } from "../../store/operations.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import { isRepair } from "../run/repair.ts";

/** The pause before a failed page is tried again. */
const RETRY_MS = 5000;
/** The same for a page that has kept its node busy until the time limit. */
const OVERLONG_RETRY_MS = 60_000;
/** The further pause before a node asks for the lease to retry a switch. Moving the lease stalls calls briefly. */
const LEASE_RETRY_MS = 60_000;
const MAX_LEASE_RETRY_MS = 30 * 60_000;

/** A refused switch or page. The store has no record of it, so a restarted node learns of it from the next attempt. */
export interface MigrationFailure {
  readonly text: string;
  readonly code: string | undefined;
  readonly retryAtMs: number;
  /** When the first attempt at this position failed. */
  readonly sinceMs: number;
  /** When to ask for the lease again, if this is a switch. */
  readonly leaseAtMs: number;
  /** The position of the migration. A snapshot or a restore can change it, and the failure is then obsolete. */
  readonly at: object | null;
}

/**
 * Remembers why the migration to this node's version has failed, and when to try it again.
 *
 * @internal
 */
export class MigrationFailures {
  #failure: MigrationFailure | null = null;

  constructor(private readonly node: MachineNode) {}

  /** The last failure, unless the migration has moved on since. */
  get current(): MigrationFailure | null {
    return this.#failure?.at === this.node.state.dataVersion ? this.#failure : null;
  }

  /** Like `current`, but still set after a retry that succeeds only because its page ends before the failing item. */
  get recent(): MigrationFailure | null {
    return this.node.env.now() < (this.#failure?.retryAtMs ?? -Infinity) + RETRY_MS ? this.#failure : this.current;
  }

  /** Call this after each entry. */
  applied(results: readonly CommitResult[]): void {
    const { env, out, state } = this.node;
    const { model } = state.program;
    for (const result of results) {
      const { call } = result.operation;
      if (result.kind === "applied") {
        if (this.#failure !== null && isRepair(call)) this.#failure = null;
      } else if (result.kind === "refused" && this.#isOwnWork(call)) {
        const { code, text } = result;
        const known = this.recent;
        // Log only new failures. For lack of space, compare the codes, because the sizes in the text vary.
        if (causeOfCode(code) === "no_room" ? code !== known?.code : text !== known?.text) {
          const redactedText = `version ${model.version} has halted`;
          out.put({ kind: "trouble", text: `${redactedText}: ${text}`, redactedText });
        }
        const retryAtMs = env.now() + (code === "overlong" ? OVERLONG_RETRY_MS : RETRY_MS);
        const sinceMs = this.current?.sinceMs ?? env.now();
        // Adding the time since the first failure doubles the pause with each attempt.
        const leaseAtMs = retryAtMs + Math.min(LEASE_RETRY_MS + env.now() - sinceMs, MAX_LEASE_RETRY_MS);
        this.#failure = { text, code, retryAtMs, sinceMs, leaseAtMs, at: state.dataVersion };
      }
    }
  }

  /** The pages of another build do not count, or its retries would keep a fix from taking over. */
  #isOwnWork(call: Invocation): boolean {
    const { program, dataVersion } = this.node.state;
    return call.kind === "maintenance" && isMigration(call) && versionOfMigration(call) === program.model.version &&
      (isSwitch(call) || !dataVersion.isUnrecorded);
  }
}
