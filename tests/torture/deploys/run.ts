/**
 * Deploys five builds of a shop to three real nodes under load: a fix, its rollback, a new command, a conversion from
 * euros to cents, and a new index.
 *
 *   deno task fault deploys [--items 500000] [--master] [--bug answer|sum|index]
 *
 * Nodes restart one at a time. When two have the new build, the leader is killed: in a migration, during its last step.
 *
 * Fails on a wrong answer, an inexact sum, an index that differs from a full scan, or a node that exits by itself.
 * `--bug` deploys only a build that causes one of the first three, so the run must fail.
 *
 * @module
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { decodeKey } from "../../../src/machine/define/key_encoding.ts";
import { sleep, until } from "../../support/until.ts";
import { type Build, Deployment, type Progress } from "./deployment.ts";
import { awaitService, type Call, isCommand, type Span, underLoad } from "./load.ts";
import { Model } from "./model.ts";
import { conclude, log, optionsOf, parseItems, type Phase } from "./script.ts";

interface Deploy {
  readonly title: string;
  readonly build: Build;
  /** The last step of its migration. */
  readonly step?: "each";
}

/** How long each mix of builds serves. */
const MIXED_MS = 1000;

const BUGS: Readonly<Record<string, Deploy & { readonly from: Build }>> = {
  answer: { title: "Rollback that keeps the fix", from: "fix", build: "keepsFix" },
  sum: { title: "Double conversion of one order", from: "newCommand", build: "convertsTwice", step: "each" },
  index: { title: "Index that lacks one order", from: "cents", build: "omitsItem" },
};

const { items, master, bug } = optionsOf("tests/torture/deploys/run.ts", () => {
  const { values } = parseArgs({
    args: Deno.args,
    options: {
      items: { type: "string", default: "500000" },
      master: { type: "boolean", default: false },
      bug: { type: "string" },
    },
  });
  if (![undefined, ...Object.keys(BUGS)].includes(values.bug)) throw new Error("--bug takes answer, sum or index");
  return { ...values, items: parseItems(values.items), bug: BUGS[values.bug ?? ""] };
});

const DEPLOYS: readonly Deploy[] = [
  { title: "Fix", build: "fix" },
  { title: "Rollback", build: "first" },
  { title: "New command", build: "newCommand" },
  { title: "Conversion", build: "cents", step: "each" },
  { title: "New index", build: "newIndex" },
];

const overlap = (a: Span, b: Span) => a.startMs < b.endMs && b.startMs < a.endMs;

async function rollOut(deployment: Deployment, { build, step }: Deploy, seen: readonly Progress[]): Promise<void> {
  await deployment.deploy(["A"], build);
  await sleep(MIXED_MS);
  await deployment.deploy(["B"], build);
  if (step === undefined) await sleep(MIXED_MS);
  else await awaitStep(step, seen);
  const leader = await deployment.leader();
  log(`  kill -9 of node ${leader}${step ? ` after ${seen.at(-1)!.steps[0]?.done} items` : ""}`);
  await deployment.crash(leader);
  await deployment.deploy(["C"], build);
}

/** Waits until a step has handled a tenth of the items. `followMigration` notices if it stalls. */
async function awaitStep(kind: string, seen: readonly Progress[]): Promise<void> {
  await until("the step is under way", () => {
    const steps = seen.at(-1)?.steps;
    assert(steps?.length !== 0, "the migration has ended before the kill: use more items");
    return steps?.[0]?.kind === kind && (steps[0].done ?? 0) >= items / 10;
  }, { timeoutMs: Infinity });
}

/** Counts only the commands whose side follows from the cursors that were seen before and after them. */
function checkBothSides(calls: readonly Call[], seen: readonly Progress[]): void {
  const cursorOf = ({ steps }: Progress) => {
    const after = steps.find(({ kind }) => kind === "each")?.after;
    return after === undefined ? -1 : decodeKey(after) as number;
  };
  const running = seen.slice(0, -1);
  const sides = calls.filter((call) => isCommand(call) && call.ending === "answered").map((call) => {
    const before = running.findLast(({ atMs }) => atMs < call.startMs);
    const after = running.find(({ atMs }) => atMs > call.endMs);
    if (before === undefined || after === undefined) return null;
    if (call.id <= cursorOf(before)) return `${call.name} behind`;
    return call.id > cursorOf(after) ? `${call.name} ahead` : null;
  });
  for (const name of ["add", "raise", "remove"]) {
    const [behind, ahead] = ["behind", "ahead"].map((side) => sides.filter((one) => one === `${name} ${side}`).length);
    log(`  ${name}: ${behind} behind the cursor, ${ahead} ahead of it`);
    assert(behind! > 0 && ahead! > 0, `${name} has not run on both sides of the cursor: use more items`);
  }
}

function detailsOf(calls: readonly Call[], seen: readonly Progress[], restarts: readonly Span[]): Phase[] {
  const migration = { startMs: seen[0]!.atMs, endMs: seen.at(-1)!.atMs };
  const during = calls.filter((call) => overlap(call, migration));
  const undisturbed = during.filter((call) => !restarts.some((restart) => overlap(call, restart)));
  return [
    { title: "  while migrating", ms: migration.endMs - migration.startMs, calls: during },
    { title: "    apart from restarts", ms: NaN, calls: undisturbed },
  ];
}

async function scenario(deployment: Deployment): Promise<void> {
  const model = new Model(items);
  log(`Storing ${items} orders`);
  await deployment.bootstrap(bug?.from ?? "first", model);
  for (const deploy of bug ? [bug] : DEPLOYS) {
    const { title, build, step } = deploy;
    log(title);
    const startMs = performance.now();
    const seen: Progress[] = [];
    const calls = await underLoad(deployment, model, async (calls) => {
      await Promise.all([rollOut(deployment, deploy, seen), step && deployment.followMigration(build, seen)]);
      await awaitService(deployment, calls);
    });
    phases.push({ title, ms: performance.now() - startMs, calls });
    if (step !== undefined) phases.push(...detailsOf(calls, seen, deployment.restarts));
    await deployment.audit(model);
    if (step === "each") checkBothSides(calls, seen);
  }
}

const phases: Phase[] = [];
await conclude(Deployment.run({ master, log }, scenario), phases);
