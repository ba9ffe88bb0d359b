import { LAYOUT_KEY } from "../../../src/machine/machine_keys.ts";
import { findBug } from "../../../src/sim/bugs/index.ts";
import { nodeWithProgram } from "../../../src/sim/bugs/migrations.ts";
import { runStorm, type Subject } from "../../../src/sim/storms/storm.ts";
import type { NodeClass } from "../../../src/sim/world/host.ts";
import { assertEquals } from "../../assert.ts";
import { longTest, repeatedTest } from "../../permissions.ts";
import { CALLER_SUBJECTS, LEDGERS } from "./caller_subjects.ts";
import { LedgerChecker } from "./ledger_checker.ts";

type Name = keyof typeof LEDGERS;

const MAX_SEEDS = 100;

const SITUATIONS: Readonly<Record<Name, readonly string[]>> = {
  "bound callers": [
    "a converted call",
    "a renamed call",
    "a converted timer",
    "a renamed timer",
    "timers in eachTimer",
    "an unchanged call of a later version",
  ],
  "an abandoned canary": ["another build"],
  "a fix of a migration": ["a halt", "a takeover"],
  "a walk with uses": ["is being migrated", "a call during a walk"],
};

const violationIn = (seed: number, subject: Subject) =>
  runStorm({ seed, forks: [] }, { ...subject, nodes: 3 }).violation;

for (const [plain, situations] of Object.entries(SITUATIONS)) {
  for (const [name, test] of [[plain, longTest], [`${plain} with a master`, repeatedTest]] as const) {
    test(`storms find no misread call and no wrong conversion: ${name} (C16, C17)`, () => {
      let missing = new Set(situations);
      for (let seed = 0; seed < 2 || (missing.size > 0 && seed < MAX_SEEDS); seed++) {
        const checker = new LedgerChecker();
        const subject = { ...CALLER_SUBJECTS[name], createChecker: () => checker };
        assertEquals(violationIn(seed, subject), null, `seed ${seed}`);
        missing = missing.difference(checker.seen);
      }
      assertEquals([...missing], []);
    });
  }
}

const IgnoresTimerVersions = nodeWithProgram((program) => {
  const { command } = program;
  program.command = (keys, call, place) =>
    command(keys, { ...call, text: call.text.replace(/,{"version":\d+}/, "") }, place);
});

const ReadsHalfFilledCollection = nodeWithProgram((program) => {
  const { query } = program;
  program.query = (keys, ...rest) => {
    const get = keys.get.bind(keys);
    keys.get = (key) => key === LAYOUT_KEY ? get(key)?.replace('"copies"', '"accounts"') ?? null : get(key);
    return query(keys, ...rest);
  };
});

const PLANTED: Readonly<Record<string, readonly [NodeClass, Name]>> = {
  "unconverted-call": [findBug("unconverted-call")!.subject.nodeClass!, "bound callers"],
  "canary-migrates": [findBug("canary-migrates")!.subject.nodeClass!, "an abandoned canary"],
  "a timer is converted twice": [IgnoresTimerVersions, "bound callers"],
  "a walk leaves open a collection that it uses": [ReadsHalfFilledCollection, "a walk with uses"],
};

for (const [name, [nodeClass, subject]] of Object.entries(PLANTED)) {
  repeatedTest(`storms with bound callers find a planted bug: ${name}`, () => {
    for (let seed = 0; seed < MAX_SEEDS; seed++) {
      const violation = violationIn(seed, { ...LEDGERS[subject], nodeClass });
      if (violation === null) continue;
      assertEquals(violationIn(seed, LEDGERS[subject]), null);
      // An unconverted call may also fail outright. The checker must notice one that returns a wrong result.
      if (/ is \[.*, not \[/.test(violation.message)) return;
    }
    throw new Error(`${MAX_SEEDS} storms have missed it`);
  });
}
