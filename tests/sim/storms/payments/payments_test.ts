// Checks that CI's storms with a state machine reach its timers and migrations, and notice bugs in them.
import { fromFileUrl } from "@std/path";
import { loadSubject } from "../../../../src/cli/sim/job.ts";
import { COMMAND_BUGS } from "../../../../src/sim/bugs/commands.ts";
import { MIGRATION_BUGS } from "../../../../src/sim/bugs/migrations.ts";
import { newCalls } from "../repeated_keys.ts";
import { callOf } from "../../../../src/machine/run/call.ts";
import type { Checker } from "../../../../src/sim/checkers/checker.ts";
import { Search } from "../../../../src/sim/storms/search.ts";
import { runStorm, type Subject } from "../../../../src/sim/storms/storm.ts";
import { assert, assertEquals } from "../../../assert.ts";
import { longTest, repeatedTest } from "../../../permissions.ts";

/** As many as .ci/run has in each mode, without further fault kinds. */
const MAX_SEEDS = 200;

function subjectOfCi(master: boolean): Promise<Subject> {
  const fromFile = fromFileUrl(import.meta.resolve("./v1.ts"));
  const nodeFile = fromFileUrl(import.meta.resolve("./v2.ts"));
  return loadSubject({ bug: null, nodeFile, fromFile, master, nodes: 3, faults: [] });
}

/** Reports each applied call, with the migration step that is then unfinished, or else the version of the data. */
function reportingCalls(report: (situation: string) => void): Checker {
  return {
    announced({ snapshot }, effect) {
      if (effect.kind !== "chosen") return null;
      const rows = new Map(snapshot.machine.map(([key, value]) => [key, value]));
      const { version } = JSON.parse(rows.get("_machine/") ?? "{}");
      const { steps: [step] = [] } = JSON.parse(rows.get("_machine/.layout") ?? "{}");
      for (const { call, isApplied } of newCalls(effect.results)) {
        if (isApplied) report(`${callOf(call).name} in ${step?.kind ?? `version ${version}`}`);
      }
      return null;
    },
  };
}

for (const master of [false, true]) {
  longTest(
    `CI's storms run timers before, during and after a migration, with${master ? "" : "out"} a master`,
    async () => {
      // Clients never call `settle` or `audit`.
      const missing = new Set([
        ...["version 1", "each", "version 2"].flatMap((phase) => [`settle in ${phase}`, `withdraw in ${phase}`]),
        ...["eachTimer", "walk", "each", "version 2"].map((phase) => `.migrate in ${phase}`),
        "audit in version 2",
        "cancel in version 2",
      ]);
      const createChecker = () => reportingCalls((situation) => missing.delete(situation));
      const search = new Search({ ...await subjectOfCi(master), createChecker });
      // These seeds cover everything, unless the storms have changed.
      const likely = master ? [0, 1, 6, 8, 21, 32, 58] : [0, 20];
      for (const seed of new Set([...likely, ...Array(MAX_SEEDS).keys()])) {
        if (missing.size === 0) break;
        assertEquals(search.run(seed).violation, null, `seed ${seed}`);
      }
      assertEquals([...missing], []);
    },
  );
}

/**
 * These need a version that changes a call, or a third build. The storms of callers_test.ts have both, and must find
 * them.
 */
const OUT_OF_REACH = new Set(["unconverted-call", "canary-migrates", "canary-writes"]);

for (const { name, kinds, subject: faulty, control } of [...COMMAND_BUGS, ...MIGRATION_BUGS]) {
  if (OUT_OF_REACH.has(name)) continue;
  repeatedTest(`CI's storms with a state machine find a planted bug: ${name}`, async () => {
    const subject = await subjectOfCi(false);
    const search = new Search({ ...subject, nodeClass: faulty.nodeClass! });
    for (let seed = 0; seed < MAX_SEEDS; seed++) {
      const { genes, violation } = search.run(seed);
      if (violation === null) continue;
      assert(kinds.includes(violation.kind), violation.message);
      return assertEquals(runStorm(genes, { ...subject, nodeClass: control.nodeClass! }).violation, null);
    }
    throw new Error(`${MAX_SEEDS} storms have missed it`);
  });
}
