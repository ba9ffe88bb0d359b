// Reports the mistakes of a deploy that stop no call.
import type { MachineNode } from "../run/runtime_node.ts";
import type { Rollout } from "./rollout.ts";
import type { FindingCode, FindingReport } from "../../protocol/diagnostic.ts";
import { editedVersions } from "./deploy_record.ts";

type Finding = FindingReport<FindingCode>;

export function editFindings({ name, state }: MachineNode): Finding[] {
  const { model } = state.program;
  const { layout, isRestoring } = state.dataVersion;
  const edited = isRestoring ? [] : editedVersions(model, layout);
  if (edited.length === 0) return [];
  return [{
    code: "edited_migration",
    text: `migration ${edited.join(", ")} of node ${name} has other steps than those with which it has taken effect`,
    next: "the new steps will never run, so move them to a new version",
  }];
}

/** Reports that a majority has this node's version, but no single build of it has a majority. */
export function buildFindings({ state }: MachineNode, { builds, blocker }: Rollout): Finding[] {
  if (!builds.hasStepsAhead || builds.hasMajorityBuild) return [];
  const names = [...builds.ofOwnVersion.keys()];
  if (!state.members.hasQuorum((name) => names.includes(name))) return [];
  const text = `nodes ${names.join(", ")} have different builds of version ${state.program.model.version}`;
  if ((state.dataVersion.layout.deploy?.build?.ids.length ?? 0) > 1 && blocker?.kind !== "newer") {
    const next = "give all nodes the same files, or set buildId";
    return [{ code: "different_builds", text: `${text}, and any of them may convert the data`, next }];
  }
  if (blocker?.kind !== "newer") return [];
  const others = state.members.names.filter((name) => !names.includes(name));
  const order = others.length === 0 ? "" : `, and only then replace ${others.join(", ")}`;
  const next = `give the right build to whichever of ${names.join(", ")} lacks it${order}; ` +
    "if each host bundles the same code, give it to all nodes, or set buildId";
  return [{ code: "different_builds", text: `${text}, so it cannot take effect`, next }];
}
