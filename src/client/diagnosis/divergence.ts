// When replicas differ and no state has a majority, merges the nodes' findings about that into one, with one piece of
// advice.
import { descriptionOf, isDivergence } from "../../protocol/diagnostic.ts";
import { diagnosticsOf } from "./diagnostics.ts";
import type { NodeReport } from "./reports.ts";

type Divergence = Readonly<{ kind: "diverged"; node: null; text: string; next: string }>;

/** Returns the findings, with one for a divergence in place of each node's view of it. */
export function withDivergence<F extends Record<"kind" | "text" | "next", string>>(
  reports: readonly NodeReport[],
  findings: F[],
): (F | Divergence)[] {
  const differences = diagnosticsOf(reports).filter(({ code }) =>
    code === "diverged" || code === "majority_unknown" || code === "outvoted"
  );
  const cause = differences.find(isDivergence) ?? differences.find(({ code }) => code === "majority_unknown");
  if (cause === undefined) return findings;
  const { next = "" } = cause;
  // Replace the advice to report a bug, because replicas can differ although they agree on every entry.
  const advised = findings.map((finding) => finding.kind === "agreement_broken" ? { ...finding, next } : finding);
  if (!isDivergence(cause)) return advised;
  // One recovery repairs all differences, and advice that counts on a majority would contradict it.
  const others = advised.filter((finding) => !differences.some((difference) => difference.text === finding.text));
  return [{ kind: "diverged", node: null, text: descriptionOf(cause), next }, ...others];
}
