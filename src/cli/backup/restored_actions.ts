// Tells the operator about the actions that `restore`, `kv import` and `recover` bring back.
import type { ActionCounts } from "../../backup/restored_work.ts";
import { commandLine } from "../../client/diagnosis/findings.ts";
import { asTyped } from "../shared/self.ts";

export const HOLD_ACTIONS = { "hold-actions": "let no worker run the file's actions until you release them" } as const;

export function describeActions(
  actions: readonly ActionCounts[],
  config: string | undefined,
  isDryRun = false,
): string[] {
  const [runnable, held] = (["runnable", "held"] as const).map((kind) =>
    actions.filter((counts) => counts[kind] > 0).map((counts) => `${counts[kind]} ${counts.name}`).join(", ")
  );
  const line = (command: string): string => asTyped(commandLine(`machine ${command} --state held`, { config }));
  const lines = held === "" ? [] : isDryRun ? [`these actions would be held, so no worker would get them: ${held}`] : [
    `these actions are held, so no worker will get them: ${held}`,
    `to list them: ${line("actions")}`,
    `to release them: ${line("retry --all")}`,
    `to cancel them: ${line("cancel --all")}`,
  ];
  const warning = `warning: workers will run these actions, even if they have run since the backup: ${runnable}. ` +
    "The option --hold-actions prevents that";
  return runnable === "" ? lines : [warning, ...lines];
}
