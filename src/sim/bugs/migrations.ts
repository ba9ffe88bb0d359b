// Planted bugs in deploys and migrations.
import { collection, each, machine } from "../../machine/machine.ts";
import { FollowingNode, type NodeOptions } from "../../mod.ts";
import { Rollout } from "../../machine/deploys/rollout.ts";
import { DerivedIndex } from "../../machine/indexes/derived_index.ts";
import type { Input } from "../../node/ports.ts";
import type { Program } from "../../machine/program.ts";
import type { Build, Subject } from "../storms/subject.ts";
import type { NodeClass } from "../world/host.ts";
import { type BugDefinition, PLAIN, withBuggyParts, withChange } from "./bug.ts";

function shop(version: number, price: number, factor = 100): Build & Pick<Subject, "check"> {
  const Shop = machine({
    name: "shop",
    versions: version === 1 ? {} : {
      2: {
        data: each("prices", (euros: number) => factor * euros),
        calls: { reprice: { argument: (euros: number) => 100 * euros } },
      },
    },
    buildId: `factor ${factor}`,
    collections: { prices: collection<string, number>().index("byPrice", (stored) => [stored]) },
    commands: {
      stock({ prices }) {
        if (!prices.delete("jam")) prices.set("jam", price);
        prices.set("tea", price);
      },
      reprice: ({ prices }, amount: number) => prices.set("tea", amount),
    },
    check({ prices }) {
      if (prices.scan().some(([, stored]) => stored !== price)) throw new Error("a price is not 100 cents");
    },
  });
  return {
    createMachine: () => new Shop(),
    sample: (random) => random() < 0.7 ? "stock" : `["reprice",${price}]@${version}`,
    check: (collections) => Shop.definition.check!(collections as never),
  };
}

const DEPLOYING: Subject = { ...PLAIN, nodeClass: FollowingNode, ...shop(2, 100), earlierBuilds: [shop(1, 1)] };

const WITH_CANARY: Subject = { ...DEPLOYING, earlierBuilds: [shop(1, 1), { ...shop(2, 100, 10), isCanary: true }] };

/** Returns a node class that changes the program of its machine. */
export function nodeWithProgram(change: (program: Program) => void): NodeClass {
  return class extends FollowingNode {
    constructor(options: NodeOptions) {
      super(options);
      change(this.state.program!);
    }
  };
}

function withProgram(change: (program: Program) => void): Pick<BugDefinition, "subject" | "control" | "kinds"> {
  return { ...withChange({ nodeClass: nodeWithProgram(change) }, DEPLOYING), kinds: ["error"] };
}

class IgnoresNewerData extends Rollout {
  override get blocker(): Rollout["blocker"] {
    return super.blocker?.kind === "older" ? null : super.blocker;
  }
}

class IgnoresRecord extends Rollout {
  override get blocker(): Rollout["blocker"] {
    return super.blocker?.kind === "other" ? null : super.blocker;
  }
}

class IgnoresBuildIds extends Rollout {
  protected override get successors(): readonly number[] | null {
    const { members, build } = this.node.state;
    return members.hasQuorum((name) => this.builds.ofOwnVersion.has(name)) ? [build.id] : null;
  }
}

class MissesWritesWhileIndexing extends FollowingNode {
  override step(input: Input): void {
    for (const index of this.state.indexes?.all ?? []) {
      index.mark = (key) => index.isPopulating || DerivedIndex.prototype.mark.call(index, key);
    }
    super.step(input);
  }
}

export const MIGRATION_BUGS: readonly BugDefinition[] = [
  {
    // The prices are in cents, and a node that still has the old build stores euros.
    name: "old-build-writes",
    rule: "a build runs calls only on data of its own version",
    ruleRef: "C12",
    ...withBuggyParts({ Rollout: IgnoresNewerData }, DEPLOYING),
    kinds: ["error"],
  },
  {
    // A page begins at the cursor instead of after it.
    name: "double-conversion",
    rule: "a migration converts each item exactly once",
    ruleRef: "C13",
    ...withProgram((program) => {
      const { migrate } = program;
      program.migrate = (keys, place) => {
        const { scan } = keys;
        keys.scanAhead = (start, end) => keys.scan(start, end, 1);
        keys.scan = (start, end, limit) => {
          keys.scan = scan;
          return keys.scan(start.replace("\0", ""), end, limit);
        };
        migrate!(keys, place);
      };
    }),
  },
  {
    // A node leaves all writes to the running build of an index, even those of items that the build has passed.
    name: "stale-index",
    rule: "an index that answers equals a full scan",
    ruleRef: "C14",
    ...withChange({ nodeClass: MissesWritesWhileIndexing }, DEPLOYING),
    kinds: ["error"],
  },
  {
    // An old caller sends euros, which the new version takes for cents.
    name: "unconverted-call",
    rule: "a bound call runs only in a version that reads it as its caller meant it",
    ruleRef: "C16",
    ...withProgram(({ calls }) => calls!.convert = (_table, call, _version, run) => run(call, [])),
  },
  {
    // A forgotten canary has the data's version, and so runs calls beside the build that a majority has.
    name: "canary-writes",
    rule: "only the recorded build runs calls",
    ruleRef: "C17",
    ...withBuggyParts({ Rollout: IgnoresRecord }, WITH_CANARY),
    kinds: ["error"],
  },
  {
    // A forgotten canary counts a peer with the corrected build towards its majority, and converts the prices wrongly.
    name: "canary-migrates",
    rule: "only a build that a majority has had converts the data",
    ruleRef: "C17",
    ...withBuggyParts({ Rollout: IgnoresBuildIds }, WITH_CANARY),
    kinds: ["error"],
  },
];
