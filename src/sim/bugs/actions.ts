// Planted bugs in actions.
import { action, machine } from "../../machine/machine.ts";
import { FollowingNode } from "../../mod.ts";
import { finishActions } from "../../machine/actions/worker_calls.ts";
import { readAction } from "../../machine/actions/rows.ts";
import { BUILT_INS } from "../../machine/run/built_ins.ts";
import type { Input } from "../../node/ports.ts";
import { ACTIONS_RULE } from "../checkers/actions.ts";
import { STORM_MS } from "../faults/fault_profile.ts";
import type { Subject } from "../storms/subject.ts";
import type { NodeClass } from "../world/host.ts";
import { type BugDefinition, PLAIN, withChange } from "./bug.ts";

const Mailer = machine({
  name: "mailer",
  collections: {},
  actions: { mail: action() },
  commands: { order: (_, __: void, { now, timers }) => timers.schedule(now, "mail") },
});

const MAILING: Subject = {
  ...PLAIN,
  stormMs: STORM_MS,
  nodeClass: FollowingNode,
  createMachine: () => new Mailer(),
  sample: () => "order",
};

/** All nodes share the table of built-in commands, so this class replaces one only for its own steps. */
export function nodeReplacing(name: string, replacement: unknown): NodeClass {
  const commands = BUILT_INS as Map<unknown, unknown>;
  const original = BUILT_INS.get(name);
  return class extends FollowingNode {
    override step(input: Input): void {
      commands.set(name, { ...original, run: replacement });
      try {
        super.step(input);
      } finally {
        commands.set(name, original);
      }
    }
  };
}

export const nodeFinishingWith = (finish: typeof finishActions): NodeClass => nodeReplacing(".actions.finish", finish);

const AcceptsLateFinish = nodeFinishingWith((keys, request, now) => {
  const results = request.results.map((result) => {
    const [id, , version] = result.claim.split(".");
    const action = readAction(keys, id!);
    return action?.state === "suspect" ? { ...result, claim: `${id}.${action.token}.${version}` } : result;
  });
  return finishActions(keys, { ...request, results }, now);
});

export const ACTION_BUGS: readonly BugDefinition[] = [
  {
    // A worker's claim has lapsed, and another has taken the action. The first one's result still counts.
    name: "late-finish",
    rule: ACTIONS_RULE,
    ruleRef: "C18",
    ...withChange({ nodeClass: AcceptsLateFinish }, MAILING),
    kinds: ["exactly-once"],
  },
];
