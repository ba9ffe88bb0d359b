import { FollowingNode } from "../../../src/mod.ts";
import type { NodeOptions } from "../../../src/node/ports.ts";
import { MASTER_STORM_MS } from "../../../src/sim/faults/fault_profile.ts";
import { Storm, type Subject } from "../../../src/sim/storms/storm.ts";
import { assertEquals, assertMatch } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { KEYED, KEYED_SUBJECTS, ResultChecker } from "./keyed_subjects.ts";

/** With a master, only about one storm in 75 repeats a long result. */
const MAX_SEEDS = 400;

function shortStorm(seed: number, subject: Subject, observe?: Storm["observe"]): Storm {
  return new Storm({ seed, forks: [] }, { ...subject, nodes: 3, stormMs: MASTER_STORM_MS }, observe);
}

for (const [name, subject] of Object.entries(KEYED_SUBJECTS)) {
  longTest(`storms exercise the same code paths as a server, and find no violation: ${name}`, () => {
    const missing = new Set(["change log", "streamed items", "wipe", "command", "lease", "repeated result"]);
    for (let seed = 0; seed < 2 || (missing.size > 0 && seed < MAX_SEEDS); seed++) {
      const checker = new ResultChecker();
      const storm: Storm = shortStorm(seed, { ...subject, createChecker: () => checker }, ({ kind }) => {
        const { node, disk } = storm.world.hosts.get("C")!;
        if (!node?.state.contents) return;
        const { rows, leases, contents } = node.state.store;
        missing.delete(kind);
        if (missing.has("change log") && disk.durable?.includes('"log"')) missing.delete("change log");
        if (rows.list.some(([key]) => /^_machine\/sold\/\d/.test(key))) missing.delete("command");
        if (contents.liveLeases > 0 && leases.size > contents.liveLeases) missing.delete("lease");
        for (const { content } of missing.has("streamed items") ? storm.world.inFlight.values() : []) {
          if (/"cursor".*"rows":\[\["_machine/.test(JSON.stringify(content))) missing.delete("streamed items");
        }
      });
      assertEquals(storm.run().violation, null, `seed ${seed}`);
      if (checker.repeats > 0) missing.delete("repeated result");
    }
    assertEquals([...missing], []);
  });
}

class LosesLongResults extends FollowingNode {
  constructor(options: NodeOptions) {
    super(options);
    const { sessions } = this.state;
    const resultOf = sessions.resultOf.bind(sessions);
    sessions.resultOf = (...all) => {
      const known = resultOf(...all);
      return known?.kind === "applied" && Number(known.result?.length) > 256 ? { ...known, result: "(long)" } : known;
    };
  }
}

longTest("storms find a planted bug: a retry loses its long result", () => {
  for (let seed = 0; seed < MAX_SEEDS; seed++) {
    const { violation } = shortStorm(seed, { ...KEYED, nodeClass: LosesLongResults }).run();
    if (violation === null) continue;
    assertMatch(violation.message, /answers \(long\), not/);
    return assertEquals(shortStorm(seed, KEYED).run().violation, null);
  }
  throw new Error(`${MAX_SEEDS} storms have missed it`);
});
