import { BaseRuntime } from "../calls/base_runtime.ts";
import type { ChainState } from "../../apply/chain_state.ts";
import type { CommandSource } from "../calls/command_source.ts";
import type { Entry, Update } from "../../state/entry.ts";
import type { RuntimeNode } from "../runtime_node.ts";
import { ObjectSpeculation } from "./speculation.ts";
import { PLAIN_RUNTIME } from "../plain_runtime.ts";
import type { Rejection, Reports, Routing, Runtime } from "../runtime.ts";
import { OLDER_KINDS, USUAL_MACHINE } from "../../state/state_machine.ts";
import { callReports } from "../calls/call_reports.ts";
import { codeDuringUpgrade } from "./unknown_names.ts";
import { rulesOf } from "../../state/rules.ts";
import { storeOf } from "../../state/values.ts";

/**
 * Runs the kinds of machine that have no collections: a class, a subclass of `Values`, and `defineMachine` with
 * `initial`. They get no new features.
 *
 * @internal
 */
export class OlderRuntime extends BaseRuntime<RuntimeNode> implements Runtime {
  readonly isKeyed = false;
  readonly routing: Routing = {
    ...PLAIN_RUNTIME.routing,
    codeForClient: (code, type, call) => codeDuringUpgrade(this.node, code, type, call),
  };
  readonly reports: Reports = {
    ...callReports(this.node, this.calls),
    quotaObstacle: () => quotaObstacle(this.node.state),
  };
  readonly #source: CommandSource = {
    due: () => [],
    refusalOf: () => null,
    speculate: () => new ObjectSpeculation(this.node.state),
    revert: () => this.node.state[OLDER_KINDS].checkpoints.revert(),
  };

  isCommand(): boolean {
    return true;
  }

  protected isQuery(key: string): boolean {
    return this.node.state.runner.hasOwnState && key !== "";
  }

  rejectionOf(update: Update): Rejection | null {
    const rejection = PLAIN_RUNTIME.rejectionOf(update);
    const awaitsDeploy = rejection !== null && this.node.state.runner.idempotencyTtlMs > 0;
    return awaitsDeploy ? { cause: "unsupported", text: rejection.text } : rejection;
  }

  addTo(entry: Entry | null): Entry | null {
    return entry;
  }

  complete(given: Entry, maxBytes: number): Entry {
    const { rules, runner, version, [OLDER_KINDS]: { checkpoints } } = this.node.state;
    if (!runner.wantsTime || !rulesOf(given.version ?? version).carriesOutputs) return given;
    // Like a command, the machine's `initial` state may differ between hosts, so the first entry with outputs carries
    // the proposer's.
    const isFirst = !rules.carriesOutputs && runner.policyOf()?.everyNode === false && checkpoints.isInitial;
    const entry = isFirst ? { ...given, initial: checkpoints.checkpoint } : given;
    return this.calls.execution.complete(entry, maxBytes, this.#source);
  }

  review(): void {
    if (this.node.state.runner.wantsTime) this.node.time.review?.();
  }

  hear(): void {}
}

function quotaObstacle({ machine, runner }: ChainState): string | null {
  if (storeOf(machine) === null || runner.identity !== USUAL_MACHINE) {
    return "a quota needs the built-in store, and this cluster runs a custom state machine: " +
      "move its state into collections, or keep large data in another cluster";
  }
  if (runner.hasOwnState) {
    return "the cluster's subclass of Values overrides save or restore, so every commit saves all keys: " +
      "keep its state in keys, and remove these methods";
  }
  return null;
}
