import { inputOf } from "./backup/input.ts";
import { Loader, needsBatches } from "./backup/load.ts";
import { planWrites } from "./backup/plan.ts";
import { readBackup } from "./backup/reader.ts";
import { ReadError } from "./backup/store_contents.ts";
import { TaskProgress } from "./backup/task_progress.ts";
import { advancePastBackup } from "./shared/advance.ts";
import { TIMEOUT, timeoutMs, withClient } from "./shared/cluster.ts";
import { type Command, command, CONFIG, EXIT } from "./shared/command.ts";
import { escapeForTerminal } from "./shared/escape.ts";

type Problem = { readonly outcome: string; readonly reason: string };

export const restore: Command = command({
  name: "restore",
  summary: "load values from a backup",
  parameters: ["FILE"],
  options: { overwrite: "also replace values that are different in the cluster", ...TIMEOUT, ...CONFIG },
  help: [
    "Sets all values that `paxos backup` has saved in FILE (`-` for standard input), or those of a flat JSON object. It checks " +
    "them all first. Up to 2 MB are one transaction, and more are written in batches. It keeps existing values, unless you add " +
    "--overwrite. You can repeat it after an interruption.",
    "Exit codes: 0 all values were restored, 1 some keys have different values or the store is too full, 3 some outcomes are unknown.",
  ],
  examples: { "paxos restore values.json": "into a new cluster" },
}, async ({ FILE: file, overwrite, config, timeout }, terminal) => {
  const options = { timeoutMs: timeoutMs(timeout), overwrite };
  using progress = new TaskProgress();
  const onProgress = progress.report;
  const note = progress.around((text) => terminal.note(escapeForTerminal(text)));
  const input = await inputOf(terminal, file, "the backup", "Name a file that `paxos backup` wrote");
  using backup = readBackup(input, { warn: note, onProgress });
  const { count, source, origin: { instance, cluster_id: clusterId } } = backup;
  let code: number = EXIT.done;
  const fail = (key: string | null, { outcome, reason }: Problem, verb = "was not"): number => {
    note(`${key === null ? "the backup" : key === "" ? "the unnamed value" : key} ${verb} restored: ${reason}`);
    return code = Math.max(code, outcome === "unknown" ? EXIT.unknown : EXIT.no);
  };
  return await withClient(terminal, config, async (client) => {
    const loader = new Loader(client, options, { skipped: fail, onProgress });
    const stop = (problem: Problem): number => {
      if (loader.written === 0) {
        return fail(null, problem, problem.outcome === "unknown" ? "may not have been" : "was not");
      }
      const reason = `${problem.reason}. At least ${loader.written} values were written: repeat this command to finish`;
      return fail(null, { ...problem, reason }, "was only partly");
    };
    try {
      const plan = await planWrites(client, backup, options, onProgress);
      if (plan.problem !== null) return stop({ outcome: "refused", reason: plan.problem });
      progress.clear();
      await advancePastBackup(client, { instance, clusterId }, terminal, options.timeoutMs);
      if (needsBatches(plan)) {
        note(
          `${plan.writes} values are too much for one transaction, so clients will see them arrive in batches. ` +
            "If this is interrupted, repeat it",
        );
      }
      const failure = await loader.run(backup, plan);
      if (failure !== null) return stop(failure);
    } catch (error) {
      if (!(error instanceof ReadError)) throw error;
      return stop(error.failure);
    }
    progress.clear();
    if (code === EXIT.done) {
      terminal.print(
        escapeForTerminal(`the cluster has ${count === 1 ? "the value" : `all ${count} values`} of ${source}`),
      );
    }
    return code;
  });
});
