// Collects the nodes' diagnostics.
import type { Diagnostic } from "../../protocol/diagnostic.ts";
import { answersOf, type NodeReport } from "./reports.ts";

/** Returns every diagnostic, with the node that has reported it. */
export function diagnosticsOf(reports: readonly NodeReport[]): (Diagnostic & { readonly by: string })[] {
  return answersOf(reports).flatMap(({ name: by, troubles }) => troubles.map((problem) => ({ ...problem, by })));
}
