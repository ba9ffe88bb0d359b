// Collects the nodes' diagnostics.
import { completeDiagnostic } from "../../node/protocol/legacy_wording.ts";
import type { Diagnostic } from "../../node/protocol/diagnostic.ts";
import { answersOf, membersOf, type NodeReport, protocolOf } from "./reports.ts";

/** Returns every diagnostic, with the node that has reported it. */
export function diagnosticsOf(reports: readonly NodeReport[]): (Diagnostic & { readonly by: string })[] {
  return answersOf(reports).flatMap(({ name: by, troubles }) =>
    troubles.map((problem) => ({ ...completeDiagnostic(problem, by, membersOf(reports)), by }))
  );
}

/** Returns the nodes that are too old for the cluster. Release 0.1 reports neither that nor its version. */
export function outdatedNames(reports: readonly NodeReport[]): ReadonlySet<string> {
  const isUpgraded = (protocolOf(reports)?.version ?? 1) > 1;
  return new Set([
    ...answersOf(reports).filter(({ rules }) => isUpgraded && rules === undefined).map(({ name }) => name),
    ...diagnosticsOf(reports).flatMap(({ code, about, by }) => code === "outdated_release" ? [about ?? by] : []),
  ]);
}
