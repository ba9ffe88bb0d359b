// Reports how a node's build relates to the data of its state machine, and how far a migration has come. Only the texts
// of `switch_failed` and `migration_halted` may have keys or errors, because `publicStatus` replaces those.
import { type Diagnostic, diagnostic, type FindingCode, type FindingReport } from "../../protocol/diagnostic.ts";
import type { StatusResult } from "../../protocol/requests.ts";
import { indexRank } from "../indexes/index_health.ts";
import type { MigrationFailure } from "./migration_failures.ts";
import type { Rollout } from "./rollout.ts";
import { closesMachine, type PendingStep } from "./layout.ts";
import { MACHINE_PREFIX } from "../machine_keys.ts";
import { ALL_TIMERS } from "../timers/timer_rows.ts";
import { causeOfCode } from "../../store/refusals.ts";
import type { Store } from "../../store/store.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import { isFormer } from "./build_record.ts";

type MigrationReport = NonNullable<NonNullable<StatusResult["machine"]>["migration"]>;

/** A status should fit in a datagram. The log has the whole text. */
const MAX_ERROR_LENGTH = 400;

export function machineReport({ state }: MachineNode, rollout: Rollout): Pick<StatusResult, "machine"> {
  const { name, model } = state.program;
  const { id, outline, source } = state.build;
  const data = state.dataVersion;
  const { version, isRestoring, layout: { steps } } = data;
  const isWaiting = rollout.blocker?.kind === "newer" && model.version > version;
  return {
    machine: {
      name,
      version,
      next: isWaiting ? model.version : null,
      lacking: isWaiting ? rollout.unreadyPeers : [],
      file: { ...model, steps: model.steps.map(({ id }) => ({ id })), derived: true },
      build: { id, outline, source },
      ...(!servesCallers(state) && { serving: false }),
      ...(steps.length > 0 && !isRestoring && { migration: progressOf(steps, state.store) }),
    },
  };
}

/** Returns whether all calls that were written for this node's build can run, on this node or another. */
function servesCallers({ build, program: { model: { version } }, dataVersion }: MachineNode["state"]): boolean {
  const { version: current, layout: { deploy } } = dataVersion;
  // The recorded build would refuse a new call, or a new field of an argument.
  const isAhead = (deploy?.build?.outline ?? build.outline) !== build.outline && !isFormer(deploy!.build, build);
  return version === current ? !isAhead : version < current && version >= (deploy?.oldestCaller ?? current);
}

function progressOf(steps: readonly PendingStep[], { rows }: Store): MigrationReport {
  const { kind, target, after = "", last, done = 0 } = steps[0]!;
  const uses = [...new Set(steps.flatMap(({ uses = [] }) => uses))];
  const progress = {
    step: kind,
    target,
    done,
    later: steps.length - 1,
    closed: steps.some(closesMachine),
    ...(uses.length > 0 && { uses }),
  };
  if (kind === "run" || kind === "eachTimer") return progress;
  const collection = MACHINE_PREFIX + target;
  // "0" is the character after "/".
  const end = last === undefined ? `${collection}0` : `${collection}/${last}`;
  return { ...progress, total: done + Math.max(rows.rank(end) - rows.rank(`${collection}/${after}`), 0) };
}

/**
 * Returns whether a majority may be ready for this node's version. The `awaited` peers count as ready, so that a
 * restarted node does not pass its readiness check just because it has yet to hear from them.
 */
function mayHaveMajority(node: MachineNode, rollout: Rollout, awaited: readonly string[]): boolean {
  const { unreadyPeers } = rollout;
  const isReady = (name: string): boolean => !unreadyPeers.includes(name) || awaited.includes(name);
  return rollout.work === "switch" || rollout.awaitsTrials || node.state.members.hasQuorum(isReady);
}

/**
 * Returns whether a majority has builds that are older than the data, given that this node's is. Silent peers do not
 * count, so that a single outdated node stays ready while a peer is down.
 */
function hasOlderMajority({ name: self, state, membership: { heartbeats } }: MachineNode): boolean {
  return state.members.hasQuorum((name) => {
    if (name === self) return true;
    const hello = heartbeats.of(name);
    return hello !== null && (hello.build?.version ?? Infinity) < state.dataVersion.version;
  });
}

/** Returns what keeps a deploy from going on. `awaited` are the peers whose builds are not known yet. */
export function rolloutTroubles(node: MachineNode, rollout: Rollout, awaited: readonly string[]): Diagnostic[] {
  const { name, state } = node;
  const { failures: { recent: failure }, work } = rollout;
  const { blocker } = rollout;
  // `trialTroubles` says why.
  if (rollout.trial.holdsCalls) return [];
  if (blocker?.kind === "mistake") {
    const text = `the build of node ${name} has a mistake: ${blocker.text}`;
    return [diagnostic("migration_mistake", name, text, blocker.next)];
  }
  if (blocker?.kind === "older" && hasOlderMajority(node)) {
    const text = `a majority, including node ${name}, has builds that are older than the data`;
    return [diagnostic("older_majority", name, text, "deploy the newer build, or restore a backup of the old version")];
  }
  const { version } = state.program.model;
  // A failed switch is reported only while a majority is still ready for it, which `work` shows. `switch_failed` stops
  // a rollout, so it would otherwise hold up the rollback too.
  const isChecking = work === "page" && state.dataVersion.layout.steps[0]!.check !== undefined;
  if (failure !== null && work !== null) return [failureOf(failure, version, work, isChecking)];
  // `IndexHealth` says why the switch waits.
  if (work === null && indexRank(rollout.indexes) < 0) return [];
  const isNew = blocker?.kind === "newer" || blocker?.kind === "other";
  if (!isNew || state.dataVersion.isEmpty || !mayHaveMajority(node, rollout, awaited)) return [];
  const what = blocker.kind === "newer" ? `try version ${version}` : "take over the calls";
  return [diagnostic("switch_due", name, `node ${name} has yet to ${what}`, "wait a moment")];
}

function failureOf(
  { code, text }: MigrationFailure,
  version: number,
  work: "switch" | "page",
  isChecking: boolean,
): Diagnostic {
  const error = text.length > MAX_ERROR_LENGTH ? `${text.slice(0, MAX_ERROR_LENGTH).toWellFormed()}...` : text;
  const remedy = code === "shortage" ? "give the nodes what they lack" : "raise the quota or the limit that is named";
  // Once a step has finished, its function does not run again.
  const fix = isChecking
    ? "deploy a further version whose data corrects the items"
    : "fix the function and restart the nodes";
  const [what, next] = causeOfCode(code) === "no_room"
    ? ["waits for space", `delete keys, or ${remedy}`]
    : ["has halted", fix + otherRemedy(text)];
  const description = `to version ${version} ${what} (${error})`;
  return work === "page"
    ? diagnostic("migration_halted", null, `the migration ${description}`, next)
    : diagnostic("switch_failed", null, `the switch ${description}`, `go back to the old build, ${next}`);
}

/**
 * Returns advice on repairing or cancelling the row on which a migration has failed. The key is parsed from the error
 * of `Page`, because a refusal carries only text. The error of a step that is a plain function names no row.
 */
function otherRemedy(error: string): string {
  const key = /migration (?:\d+|of (\S+)) has failed/.exec(error)?.[1];
  if (key === undefined) return "";
  if (!key.startsWith(ALL_TIMERS)) return ", or run `paxos kv put|del --repair KEY --expect OLD`";
  return `, or run \`paxos machine cancel ${key.split("/").at(-1)}\``;
}

/**
 * Reports a build that has another version than the data, or must leave the calls to another one. Every rollout
 * causes that, so it is not a diagnostic.
 */
export function unusableBuildFindings(
  node: MachineNode,
  rollout: Rollout,
  awaited: readonly string[],
): FindingReport<FindingCode>[] {
  const { name, peers, membership: { heartbeats } } = node;
  const { blocker } = rollout;
  if (blocker === null || blocker.kind === "mistake" || blocker.kind === "closed" || awaited.length > 0) {
    return [];
  }
  const isNewer = blocker.kind === "newer";
  const isDue = blocker.kind !== "older" && mayHaveMajority(node, rollout, []);
  if (isDue || !node.hasVote) return [];
  const isServed = peers.some((peer) => {
    const hello = heartbeats.of(peer);
    return hello !== null && rollout.builds.fitsData(hello);
  });
  const what = isServed ? "leaves calls to other nodes" : "cannot run calls, and hears no member that can";
  const conflict = isServed || blocker.kind === "older" ? null : buildConflict(rollout);
  return [{
    code: isServed ? `${blocker.kind}_file` : "no_usable_file",
    text: `node ${name} ${what}: ${blocker.text}`,
    next: conflict ?? (isNewer ? "deploy the same build to a majority" : blocker.next),
  }];
}

/** Returns the remedy if members with this node's version have different builds, none of which may take over. */
function buildConflict({ builds }: Rollout): string | null {
  const all = builds.ofOwnVersion;
  if (builds.hasMajorityBuild || new Set(all.values().map(({ id }) => id)).size < 2) return null;
  return `deploy one build to a majority, because nodes ${[...all.keys()].join(", ")} have different ones`;
}
