import { FollowingNode } from "../../../src/mod.ts";
import type { NodeOptions } from "../../../src/node/replica/ports.ts";
import { MASTER_STORM_MS } from "../../../src/sim/faults/fault_profile.ts";
import { Storm, type Subject } from "../../../src/sim/storms/storm.ts";
import { ChainState } from "../../../src/node/apply/chain_state.ts";
import { Members } from "../../../src/node/state/members.ts";
import { NEWEST_VERSION } from "../../../src/node/state/rules.ts";
import { storeOf } from "../../../src/node/state/values.ts";
import { assertEquals, assertMatch } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import {
  FROM_KEYED,
  FROM_SINGLE_OBJECT,
  KEYED,
  KEYED_SUBJECTS,
  MIGRATED_EVERYWHERE,
  ResultChecker,
} from "./keyed_subjects.ts";
import { OLDER_KINDS } from "../../../src/node/state/state_machine.ts";

const MAX_SEEDS = 60;

function shortStorm(seed: number, subject: Subject, observe?: Storm["observe"]): Storm {
  return new Storm({ seed, forks: [] }, { ...subject, nodes: 3, stormMs: MASTER_STORM_MS }, observe);
}

for (const [name, subject] of Object.entries(KEYED_SUBJECTS)) {
  longTest(`storms take a server's path, and find no violation: ${name}`, () => {
    const missing = new Set(["change log", "streamed items", "wipe", "command", "lease", "repeated result"]);
    for (let seed = 0; seed < 2 || (missing.size > 0 && seed < MAX_SEEDS); seed++) {
      const checker = new ResultChecker();
      const storm: Storm = shortStorm(seed, { ...subject, createChecker: () => checker }, ({ kind }) => {
        const { node, disk } = storm.world.hosts.get("C")!;
        if (!node?.state.quota || node.state.runner.version < node.state.runner.identity.newest) return;
        const { rows, leases, contents } = node.state.store!;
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

Deno.test("no host of a storm runs a keyed machine on protocol version 1's release", () => {
  const storm = shortStorm(0, { ...KEYED, faults: ["versions"] });
  assertEquals([storm.cluster.hosts.filter(({ program }) => program), storm.run().violation], [[], null]);
});

const PLANTED: Readonly<Record<string, readonly [Subject, RegExp, plant: (state: ChainState) => void]>> = {
  "a retry loses its long result": [KEYED, /answers \(long\), not/, ({ sessions }) => {
    const resultOf = sessions.resultOf.bind(sessions);
    sessions.resultOf = (...all) => {
      const known = resultOf(...all);
      return known?.applied && Number(known.result?.length) > 256 ? { ...known, result: "(long)" } : known;
    };
  }],
  "an upgrade's writes miss the change log": [FROM_KEYED, /other keys|digest|instead of/, (state) => {
    const older = state[OLDER_KINDS];
    const upgrade = older.upgrade.bind(older);
    older.upgrade = (...all) => {
      upgrade(...all);
      storeOf(state.runner.machine)!.beginEntry();
    };
  }],
  "an upgrade gets an empty old state": [
    MIGRATED_EVERYWHERE,
    /but the chain amounts to/,
    ({ [OLDER_KINDS]: older }) => {
      const upgrade = older.upgrade.bind(older);
      older.upgrade = (migrate) => upgrade(() => migrate!({ prices: [] }));
    },
  ],
};

for (const [name, [subject, expected, plant]] of Object.entries(PLANTED)) {
  longTest(`storms find a planted bug: ${name}`, () => {
    class Faulty extends FollowingNode {
      constructor(options: NodeOptions) {
        super(options);
        plant(this.state);
      }
    }
    for (let seed = 0; seed < MAX_SEEDS; seed++) {
      const { violation } = shortStorm(seed, { ...subject, nodeClass: Faulty }).run();
      if (violation === null) continue;
      assertMatch(violation.message, expected);
      return assertEquals(shortStorm(seed, subject).run().violation, null);
    }
    throw new Error(`${MAX_SEEDS} storms have missed it`);
  });
}

Deno.test("a state that is restored to before its upgrade to collections repeats that upgrade exactly", () => {
  const entries = [{ version: NEWEST_VERSION }, { machineVersion: 2 }];
  for (const from of entries.keys()) {
    const state = new ChainState(new Members([["A", "A"]]), FROM_SINGLE_OBJECT.createMachine!());
    const saved = [state.save(), ...entries.map((entry, at) => (state.apply(entry, at), state.save()))];
    state.restore(saved[from]!);
    entries.slice(from).forEach((entry, at) => state.apply(entry, from + at));
    assertEquals(state.save(), saved.at(-1));
  }
});
