// Reports how a node's build fits the stored items. The keys of items are in parentheses, which `withoutItems` removes.
import { type Diagnostic, diagnostic, withoutItems } from "../../protocol/diagnostic.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import { describeObjection } from "../indexes/misfits.ts";
import type { BuildTrial } from "./build_trial.ts";

/** A status should fit in a datagram. */
const MAX_REPORTED = 3;
/** How often one kind of problem is logged at most. Its text changes with the items. */
const LOG_INTERVAL_MS = 60_000;

export function trialTroubles({ name, state }: MachineNode, trial: BuildTrial): Diagnostic[] {
  const { objection } = trial;
  if (objection !== null) {
    const text = `node ${name} runs no calls, because its build does not fit the data: ${describeObjection(objection)}`;
    return [diagnostic("unfit_file", name, text, objection.next)];
  }
  if (trial.holdsCalls || (trial.isPending && trial.isChecking)) {
    return [diagnostic("checking_items", name, `node ${name} is comparing its build with the data`, "wait a moment")];
  }
  // Only the build that runs the calls has to live with the items.
  const misfits = trial.isChecking || state.dataVersion.blocker !== null ? [] : trial.misfits;
  return misfits.filter(({ isUnknownField }) => !isUnknownField).slice(0, MAX_REPORTED)
    .map((own) => diagnostic("misfit_items", name, `on node ${name}, ${describeObjection(own)}`, own.next));
}

/** Logs the problems of `trialTroubles` when they begin, with their items. */
export class TrialLog {
  readonly #logged = new Map<Diagnostic["code"], Readonly<{ text: string; atMs: number }>>();

  constructor(private readonly node: MachineNode, private readonly trial: BuildTrial) {}

  /** Call this periodically. */
  review(): void {
    const { env, out } = this.node;
    const troubles = trialTroubles(this.node, this.trial).filter(({ code }) => code !== "checking_items");
    const [first] = troubles;
    if (first === undefined) return;
    const text = troubles.map(({ text }) => text).join();
    const last = this.#logged.get(first.code);
    if (last !== undefined && (last.text === text || env.now() < last.atMs + LOG_INTERVAL_MS)) return;
    this.#logged.set(first.code, { text, atMs: env.now() });
    for (const { text } of troubles) {
      out.put({ kind: "trouble", code: "misfit", text, redactedText: withoutItems(text) });
    }
  }
}
