// Gives a worker only the arguments that its version understands.
import { fnv1a } from "../../common/hash.ts";
import type { Catalog } from "../define/catalog.ts";
import { type DeclaredActions, TIMERS } from "../program.ts";
import type { DeclaredModel } from "../migrations/data_model.ts";
import { RefusalError } from "../../store/refusals.ts";
import { TimerCall } from "../timers/timer_versions.ts";
import { isClosedBy } from "../deploys/layout.ts";
import { misfitsOfCall } from "../timers/timer_checks.ts";
import { timerCall } from "../timers/timers.ts";
import { unchangedSince } from "../migrations/call_changes.ts";

export function declaredActions(catalog: Catalog, model: DeclaredModel): DeclaredActions {
  const { calls } = catalog;
  return {
    names: [...calls.actions.keys()],
    open(keys, name, version, ignored) {
      // Its results could not run, and a rollback would strand them.
      if (version > model.version) {
        const text = `the worker has version ${version}, and the data has version ${model.version}: finish the deploy`;
        throw new RefusalError({ code: "awaits_upgrade", text });
      }
      // A migration that the build no longer has may have had such a step too.
      const step = model.steps.findLast(({ kind, target }) => kind === "eachTimer" && target === name);
      const since = Math.max(
        unchangedSince(calls.changes, "commands", name, model.version),
        step?.version ?? model.oldest,
      );
      if (version < since) {
        const text = `the worker has version ${version}, and ${name} needs version ${since}: deploy the newer worker`;
        throw new RefusalError({ code: "outdated_call", text });
      }
      if (isClosedBy(catalog.layoutIn(keys).steps, TIMERS)) {
        keys.defer("the timers and actions are being migrated: try again later, and see paxos status");
      }
      return (stored) => {
        const call = new TimerCall(calls, catalog.deployIn(keys), stored).in(model.version, model.steps);
        if (call === null) throw new Error("add a conversion to calls, and retry it");
        // The converted argument has the same limits.
        timerCall(name, call[1], [name]);
        // The worker gets the whole argument, so a field that the schema lacks, as after a rollback, is not dropped.
        const misfits = misfitsOfCall(calls, call);
        const misfit = misfits.find(({ isUnknownField }) => !isUnknownField);
        if (misfit !== undefined) throw new Error(`${misfit.text}: add a version that converts it, and retry it`);
        for (const { kind } of misfits) ignored?.add(fnv1a(kind));
        return call[1];
      };
    },
    canRun: (call, deploy, steps) => calls.actions.has(new TimerCall(calls, deploy, call).nameAfter(steps) ?? ""),
  };
}
