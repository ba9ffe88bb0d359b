import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { Rollout } from "../../../src/machine/deploys/rollout.ts";
import type { NodeOptions } from "../../../src/node/ports.ts";
import { runStorm } from "../../../src/sim/storms/storm.ts";
import type { NodeClass } from "../../../src/sim/world/host.ts";
import { withParts } from "../../../src/sim/world/with_parts.ts";
import { assertEquals, assertMatch } from "../../assert.ts";
import { longTest, repeatedTest } from "../../permissions.ts";
import { CLUB_SUBJECTS, ClubChecker, type ClubSubject } from "./schema_subjects.ts";

const MAX_SEEDS = 100;
const SITUATIONS = ["added a duplicate", "refused a duplicate", "an unfit file on recorded data"];

function storm(seed: number, subjectOf: ClubSubject, nodeClass: NodeClass) {
  const checker = new ClubChecker();
  const subject = { ...subjectOf(checker), nodeClass, nodes: 3, createChecker: () => checker };
  return { violation: runStorm({ seed, forks: [] }, subject).violation, seen: checker.seen };
}

for (const [name, subjectOf] of Object.entries(CLUB_SUBJECTS)) {
  for (const [mode, nodeClass] of Object.entries({ "without a master": FollowingNode, "with a master": MasterNode })) {
    const sweep = (minSeeds: number) => () => {
      let missing = new Set(SITUATIONS);
      for (let seed = 0; seed < minSeeds || (missing.size > 0 && seed < MAX_SEEDS); seed++) {
        const { violation, seen } = storm(seed, subjectOf, nodeClass);
        assertEquals(violation, null, `seed ${seed}`);
        missing = missing.difference(seen);
      }
      assertEquals([...missing], []);
    };
    longTest(`storms deploy and roll back ${name}, ${mode} (C19)`, sweep(2));
    repeatedTest(`storms deploy and roll back ${name}, ${mode} (C19)`, sweep(20));
  }
}

class SkipsTrial extends Rollout {
  protected override get successors(): readonly number[] | null {
    return this.trial.objection === null ? super.successors : [this.node.state.build.id];
  }

  override get work(): Rollout["work"] {
    return this.trial.objection === null ? super.work : "switch";
  }
}

/** Its commands see the indexes as they were before the entry. */
class IgnoresEarlierCommands extends FollowingNode {
  constructor(options: NodeOptions) {
    super(options);
    const program = this.state.program!;
    const { command } = program;
    program.command = (keys, ...rest) => command(Object.assign(keys, { indexes: this.state.indexes }), ...rest);
  }
}

const PLANTED: Readonly<Record<string, readonly [NodeClass, RegExp]>> = {
  "a file that has failed its trial takes over": [
    withParts(FollowingNode, { Rollout: SkipsTrial }),
    /with the unfit file/,
  ],
  "a unique index misses the earlier commands of an entry": [IgnoresEarlierCommands, /WRONG/],
};

for (const [name, [nodeClass, expected]] of Object.entries(PLANTED)) {
  repeatedTest(`storms with schemas find a planted bug: ${name}`, () => {
    const subjectOf = CLUB_SUBJECTS["a unique index over duplicates"];
    for (let seed = 0; seed < MAX_SEEDS; seed++) {
      const { violation } = storm(seed, subjectOf, nodeClass);
      if (violation === null) continue;
      assertMatch(violation.message, expected);
      return assertEquals(storm(seed, subjectOf, FollowingNode).violation, null);
    }
    throw new Error(`${MAX_SEEDS} storms have missed it`);
  });
}
