import { withoutUndefined } from "../../machine/run/call.ts";
import type { ActionOptions } from "../../machine/actions/definition.ts";
import { programOf } from "../../machine/program.ts";
import type { Subject } from "./subject.ts";

/** What a simulated worker knows of its action. */
export interface ActionSample {
  readonly name: string;
  readonly version: number;
  /** Returns the command that records a success, if there is one. */
  resultOf(random: () => number, argument: unknown): unknown;
}

export function actionSamples({ createMachine }: Subject): ActionSample[] {
  const machine = createMachine?.() ?? null;
  const { actions, model } = programOf(machine) ?? {};
  return (actions?.names ?? []).map((name) => {
    const { sample }: ActionOptions = Object(machine).definition.actions[name];
    return {
      name,
      version: model!.version,
      resultOf: (random, argument) => {
        const command = sample?.(random, argument) ?? undefined;
        return Array.isArray(command) ? withoutUndefined(command) : command;
      },
    };
  });
}

/** Returns the actions of all builds, because a worker may be deployed long before or after the nodes. */
export function actionsOfAllBuilds(subject: Subject): ActionSample[] {
  return [...subject.earlierBuilds ?? [], subject].flatMap(actionSamples);
}
