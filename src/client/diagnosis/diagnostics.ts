// Collects the nodes' diagnostics, and infers the fields that older releases omit from their wording, which can no
// longer change.
import type { Diagnostic } from "../../node/protocol/diagnostic.ts";
import { answersOf, membersOf, type NodeReport, protocolOf } from "./reports.ts";

const LEGACY_CODES: readonly (readonly [phrase: string, code: NonNullable<Diagnostic["code"]>])[] = [
  ["bootstrapped separately", "separate_clusters"],
  ["a majority of the members have different states", "outvoted"],
  [": install the program of the other nodes", "outdated_release"],
];

/** Returns every diagnostic, with the node that has reported it. */
export function diagnosticsOf(reports: readonly NodeReport[]): (Diagnostic & { readonly by: string })[] {
  return answersOf(reports).flatMap(({ name: by, troubles }) =>
    troubles.map((problem) => {
      const code = problem.code ?? LEGACY_CODES.find(([phrase]) => problem.text.includes(phrase))?.[1];
      // A diagnostic about dropped datagrams may identify the sender only by address.
      const about = problem.about ?? membersOf(reports).find(({ address }) =>
        problem.text.includes(` ${address} `)
      )?.name ?? null;
      return { ...problem, ...(code && { code }), about, by };
    })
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
