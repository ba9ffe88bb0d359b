// Storms that deploy schemas and a unique index over a club's members, and roll them back.
import { boundSampleOf, definitionOf } from "../../../src/cli/sim/machine_definition.ts";
import { collection, each, machine, Refusal, type StandardSchema, walk } from "../../../src/machine/machine.ts";
import type { Effect } from "../../../src/node/ports.ts";
import { newCalls } from "./repeated_keys.ts";
import type { Checker, Running, Witness } from "../../../src/sim/checkers/checker.ts";
import type { Build, Subject } from "../../../src/sim/storms/subject.ts";
import type { Violation } from "../../../src/sim/world/events.ts";

type Member = { email: string; tier: string; fee?: number };

interface Release {
  readonly tiers?: readonly string[];
  readonly needsFee?: boolean;
  readonly unique?: boolean;
  readonly version?: 1 | 2;
}

const IDS = [..."abcdef"];
/** No command gives this member a fee, so a file that needs one fits the data only after a migration. */
const FOUNDER = "founder";
const VERSIONS = {
  2: {
    data: [
      walk("members", ({ members }, [id, old]: [string, Member]) => members!.set(id, { ...old, email: id, fee: 0 })),
      each("members", (member: Member) => ({ ...member, fee: 1 })),
    ],
    calls: { leave: { argument: (id: string) => id }, join: "same" as const },
  },
};

function memberSchema(tiers: readonly string[], needsFee: boolean): StandardSchema<Member> {
  const validate = (value: unknown) => {
    const { tier, fee } = value as Member;
    return tiers.includes(tier) && (!needsFee || fee !== undefined) ? { value } : { issues: [{ message: "wrong" }] };
  };
  return { "~standard": { version: 1, validate } };
}

/** `join` compares what `set` does with a full scan, and returns the verdict. */
function club(release: Release, onCall: () => void = () => {}): Build & Subject {
  const { tiers = ["basic"], needsFee = false, unique = false, version = 1 } = release;
  const members = collection<string, Member>({ value: memberSchema(tiers, needsFee) })
    .index("byEmail", ({ email }) => [email], { unique });
  const Club = machine({
    name: "club",
    collections: { members },
    versions: version === 1 ? {} : VERSIONS,
    commands: {
      join({ members }, [id, email]: [string, string]) {
        onCall();
        if (!needsFee && !members.get(FOUNDER)) members.set(FOUNDER, { email: FOUNDER, tier: "basic" });
        const isTaken = members.get(id)?.email !== email && members.scan().some(([, other]) => other.email === email);
        try {
          members.set(id, { email, tier: tiers.at(-1)!, ...(needsFee && { fee: 1 }) });
        } catch (error) {
          if (!(error instanceof Refusal)) throw error;
          return isTaken ? "refused a duplicate" : "WRONG: refused a free address";
        }
        return !isTaken ? "joined" : unique ? "WRONG: added a duplicate" : "added a duplicate";
      },
      leave({ members }, id: string) {
        onCall();
        members.delete(id);
      },
    },
    sample(random) {
      const pick = (): string => IDS[Math.floor(random() * IDS.length)]!;
      return random() < 0.2 ? ["leave", pick()] : ["join", [pick(), pick()]];
    },
    check: ({ members }) => version === 1 || members.scan().every(([, { fee }]) => fee === 1),
  });
  const { check } = definitionOf(new Club())!;
  return { createMachine: () => new Club(), sample: boundSampleOf(new Club()), check };
}

/** Checks the verdicts of `join`, and that node A runs no call with the file that does not fit (C19). */
export class ClubChecker implements Checker {
  /** The situations that the storm has reached. */
  readonly seen = new Set<string>();
  readonly unfit: Build = { ...club({ needsFee: true }, () => this.#hasRun = true), isCanary: true };
  #hasRun = false;
  /** Whether the file has had a reason to pass its trial, after which it may serve for good. */
  #mayServe = false;

  announced(_: Witness, effect: Effect): Violation | null {
    for (const { result: answer, refusal, isApplied } of effect.kind === "chosen" ? newCalls(effect.results) : []) {
      const result = answer ?? refusal?.text ?? "";
      if (result.includes("WRONG")) return { kind: "error", message: result, rule: "a unique index is exact" };
      if (isApplied && result.includes("duplicate")) this.seen.add(JSON.parse(result));
    }
    return null;
  }

  moment(hosts: Iterable<Running>): Violation | null {
    const node = [...hosts].find(({ node }) => node?.options.createMachine === this.unfit.createMachine)?.node;
    const hasRun = this.#hasRun;
    this.#hasRun = false;
    if (!node) return null;
    const hasMisfit = node.state.store.rows.get(`_machine/members/${FOUNDER}`) !== undefined;
    const hasRecord = node.state.dataVersion!.layout.deploy?.build !== undefined;
    this.#mayServe ||= node.hasVote && !(hasMisfit && hasRecord);
    if (this.#mayServe || !node.hasVote) return null;
    this.seen.add("an unfit file on recorded data");
    const rule = "a file that does not fit the data runs no call";
    return hasRun ? { kind: "error", message: `node ${node.name} has run a call with the unfit file`, rule } : null;
  }
}

const PLAIN = club({});
const UNIQUE = club({ unique: true });
/** Its items do not fit the earlier schemas, to which a storm may roll back. */
const NEW_TIER = club({ tiers: ["basic", "gold"], unique: true });
const MIGRATED = club({ tiers: ["basic", "gold"], unique: true, needsFee: true, version: 2 });

export type ClubSubject = (checker: ClubChecker) => Subject;

export const CLUB_SUBJECTS = {
  // Duplicates stop the unique index for good, so the last build does without it.
  "a unique index over duplicates": ({ unfit }) => ({ ...PLAIN, earlierBuilds: [PLAIN, unfit, UNIQUE, UNIQUE] }),
  "a migration that makes the items fit": ({ unfit }) => ({
    ...MIGRATED,
    earlierBuilds: [PLAIN, unfit, UNIQUE, NEW_TIER],
  }),
} satisfies Record<string, ClubSubject>;
