// Reports how a node's file fits the stored items. The keys of items are in parentheses, which `withoutItems` removes.
import {
  type Diagnostic,
  diagnostic,
  type ShortageCode,
  type ShortageReport,
  withoutItems,
} from "../../protocol/diagnostic.ts";
import type { Misfits } from "../indexes/misfits.ts";
import type { KeyedNode } from "../run/runtime_node.ts";
import type { BuildTrial } from "./build_trial.ts";
import { lostCollectionAdvice } from "./lost_collections.ts";

/** A status should fit in a datagram. */
const MAX_REPORTED = 3;
const MAX_EXAMPLE_LENGTH = 400;
/** How often one kind of problem is logged at most. Its text changes with the items. */
const LOG_INTERVAL_MS = 60_000;

export function trialTroubles({ name, options }: KeyedNode, trial: BuildTrial): Diagnostic[] {
  const describe = ({ summary, example }: Misfits): string =>
    `${summary} (${example.slice(0, MAX_EXAMPLE_LENGTH).toWellFormed()})`;
  const objection = trial.holdsCalls
    ? trial.objection ?? (options.hasHeardOtherProtocol?.() ? trial.doubt : null)
    : null;
  if (objection !== null) {
    const [reason, next] = "renamed" in objection
      ? [`it does not declare ${objection.renamed}, which has items`, lostCollectionAdvice(objection.renamed)]
      : [describe(objection.misfits), objection.misfits.next];
    const text = `node ${name} runs no calls, because its file does not fit the data: ${reason}`;
    return [diagnostic("unfit_file", name, text, next)];
  }
  if (trial.holdsCalls || (trial.isPending && trial.isChecking)) {
    return [diagnostic("checking_items", name, `node ${name} is comparing its file with the data`, "wait a moment")];
  }
  const misfits = trial.isChecking ? [] : trial.misfits.filter((own) => !trial.fitsPeerBetter(own));
  return misfits.slice(0, MAX_REPORTED).map((own) =>
    diagnostic("misfit_items", name, `on node ${name}, ${describe(own)}`, own.next)
  );
}

/** Reports items that only a peer's file accepts. That is a notice, because a harmless deploy can cause it. */
export function otherSchemaFindings({ name }: KeyedNode, trial: BuildTrial): ShortageReport<ShortageCode>[] {
  const misfits = trial.isPending ? undefined : trial.misfits.find((own) => trial.fitsPeerBetter(own));
  if (misfits === undefined) return [];
  const text = `on node ${name}, ${misfits.summary}, unlike on another node`;
  return [{ code: "other_schema", text, next: "finish the deploy or the rollback, and see paxos status again" }];
}

/** Logs the problems of `trialTroubles` when they begin, with their items. */
export class TrialLog {
  readonly #logged = new Map<Diagnostic["code"], Readonly<{ text: string; atMs: number }>>();

  constructor(private readonly node: KeyedNode, private readonly trial: BuildTrial) {}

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
