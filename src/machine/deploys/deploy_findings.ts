// Reports the mistakes of a deploy that stop no call.
import type { MachineNode } from "../run/runtime_node.ts";
import { BuildsOfVersion, SET_BUILD_ID } from "./member_builds.ts";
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
export function buildFindings(node: MachineNode, rollout: Rollout): Finding[] {
  const { members, program: { model } } = node.state;
  if (!rollout.builds.hasStepsAhead) return [];
  const { ids, majorityIds, arePerHost } = new BuildsOfVersion(node, model.version);
  if (majorityIds.length > 0 || !members.hasQuorum((name) => ids.has(name))) return [];
  const text = `nodes ${[...ids.keys()].join(", ")} have different builds of version ${model.version}`;
  if (arePerHost) {
    const next = "give all nodes the same files, or set buildId";
    return [{ code: "different_builds", text: `${text}, and any of them may convert the data`, next }];
  }
  if (rollout.blocker?.kind !== "newer") return [];
  const others = members.names.filter((name) => !ids.has(name));
  const order = others.length === 0 ? "" : `, and only then replace ${others.join(", ")}`;
  const next = `give the right build to whichever of ${[...ids.keys()].join(", ")} lacks it${order}`;
  return [{ code: "different_builds", text: `${text}, so it cannot take effect`, next }];
}

export function buildIdFindings({ name }: MachineNode, rollout: Rollout): Finding[] {
  if (!rollout.builds.lacksBuildId) return [];
  const text = `node ${name} has a version to deploy, but no buildId, so an abandoned build could convert the data`;
  return [{ code: "missing_build_id", text, next: SET_BUILD_ID }];
}
