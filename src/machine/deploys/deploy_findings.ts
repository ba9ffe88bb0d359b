// Reports the mistakes of a deploy that stop no call.
import type { KeyedNode } from "../run/runtime_node.ts";
import { Builds } from "./builds.ts";
import type { Rollout } from "./rollout.ts";
import type { ShortageCode, ShortageReport } from "../../protocol/diagnostic.ts";
import { editedVersions } from "./deploy_record.ts";
import { SET_BUILD_ID } from "./member_files.ts";
import { listOf, shortName } from "../run/call_names.ts";

type Finding = ShortageReport<ShortageCode>;

export function editFindings({ name, state }: KeyedNode): Finding[] {
  const { build } = state.runner.program;
  const { layout, isRestoring } = state.dataVersion;
  const edited = isRestoring ? [] : editedVersions(build, layout);
  if (edited.length === 0) return [];
  return [{
    code: "edited_migration",
    text: `migration ${edited.join(", ")} of node ${name} has other steps than those with which it has taken effect`,
    next: "the new steps will never run, so move them to a new version",
  }];
}

/** Reports that a majority has this node's version, but no single build of it has a majority. */
export function buildFindings(node: KeyedNode, rollout: Rollout): Finding[] {
  const { members, runner: { program: { build } } } = node.state;
  if (!rollout.files.hasStepsAhead) return [];
  const { ids, majorityIds, arePerHost } = new Builds(node, build.version);
  if (majorityIds.length > 0 || !members.hasQuorum((name) => ids.has(name))) return [];
  const text = `nodes ${[...ids.keys()].join(", ")} have different builds of version ${build.version}`;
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

export function buildIdFindings({ name }: KeyedNode, rollout: Rollout): Finding[] {
  if (!rollout.files.lacksBuildId) return [];
  const text = `node ${name} has a version to deploy, but no buildId, so an abandoned build could convert the data`;
  return [{ code: "missing_build_id", text, next: SET_BUILD_ID }];
}

export function strandedTimerFindings({ name }: KeyedNode, commands: readonly string[]): Finding[] {
  if (commands.length === 0) return [];
  return [{
    code: "missing_command",
    text: `the file of node ${name} cannot run the waiting timers of ${listOf(commands)}`,
    next: "keep the command, give it a conversion in calls, or run `paxos machine cancel COMMAND --state all`",
  }];
}

export function strandedActionFindings({ name }: KeyedNode, actions: readonly string[]): Finding[] {
  if (actions.length === 0) return [];
  return [{
    code: "missing_command",
    text: `the file of node ${name} cannot run the waiting actions ${listOf(actions)}`,
    next: "keep the name in actions, with a conversion if its argument has changed, cancel them, " +
      `or rename them: paxos machine retry ${shortName(actions[0]!)} --as NEW`,
  }];
}

export function unversionedTimerFindings({ name }: KeyedNode, commands: readonly string[]): Finding[] {
  if (commands.length === 0) return [];
  return [{
    code: "unversioned_timers",
    text: `timers of ${listOf(commands)} have no stored version, so node ${name} runs them unconverted, ` +
      "although they may be older than their entry in calls",
    next: 'list them with `paxos machine timers`, and give .timers.retry their "id" or "name", ' +
      'and the "version" that scheduled them',
  }];
}
