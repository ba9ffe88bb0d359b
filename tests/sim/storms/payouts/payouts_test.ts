import { fromFileUrl } from "@std/path";
import { dryRun } from "../../../../src/cli/sim/dry_run.ts";
import { loadSubject } from "../../../../src/cli/sim/job.ts";
import { optionsOf } from "../../../../src/cli/sim/machine_definition.ts";
import { action, machine } from "../../../../src/machine/machine.ts";
import { finishActions, renewClaims, takeActions } from "../../../../src/machine/actions/worker_calls.ts";
import type { Keys } from "../../../../src/machine/program.ts";
import type { Write } from "../../../../src/store/operations.ts";
import type { FollowingNode } from "../../../../src/mod.ts";
import type { Input } from "../../../../src/node/ports.ts";
import { nodeFinishingWith, nodeReplacing } from "../../../../src/sim/bugs/actions.ts";
import { findBug } from "../../../../src/sim/bugs/index.ts";
import type { Checker } from "../../../../src/sim/checkers/checker.ts";
import { runStorm, type Subject } from "../../../../src/sim/storms/storm.ts";
import type { NodeClass } from "../../../../src/sim/world/host.ts";
import { assertEquals, assertMatch } from "../../../assert.ts";
import { newCalls } from "../repeated_keys.ts";
import { longTest, repeatedTest } from "../../../permissions.ts";
import NewPayouts from "./v2.ts";
import Payouts from "./v1.ts";

const MAX_SEEDS = 100;

function deploying(master: boolean): Promise<Subject> {
  const fromFile = fromFileUrl(import.meta.resolve("./v1.ts"));
  const nodeFile = fromFileUrl(import.meta.resolve("./v2.ts"));
  return loadSubject({ bug: null, nodeFile, fromFile, master, nodes: 3, faults: [] });
}

/** These match the data's version, a call and its answer. */
const SITUATIONS = [
  /claim.*"attempt":2/,
  /claim.*deploy the newer worker/,
  /claim.*finish the deploy/,
  /claim.*"shared"/,
  /finish.*\.\.\. /,
  /renew.*"lost":\[\]/,
  /renew.*"lost":\["/,
  /finish.*"error".*"lost":\[\]/,
  /finish.*"release".*"lost":\[\]/,
  /finish.*"command".*"lost":\["/,
  /cancel.*"cancelled":1/,
  /^2 \["record".*"version":1/,
];

for (const master of [false, true]) {
  const test = master ? repeatedTest : longTest;
  test(`storms with workers and a deploy find no violation, with${master ? "" : "out"} a master (C18)`, async () => {
    let missing = SITUATIONS;
    const checker: Checker = {
      announced({ snapshot }, effect) {
        for (const { call, result, refusal } of effect.kind === "chosen" ? newCalls(effect.results) : []) {
          const { version } = JSON.parse(
            new Map(snapshot.machine.map(([key, value]) => [key, value])).get("_machine/") ?? "{}",
          );
          missing = missing.filter((pattern) => !pattern.test(`${version} ${call.text} ${result ?? refusal?.text}`));
        }
        return null;
      },
    };
    const subject = { ...await deploying(master), createChecker: () => checker };
    for (let seed = 0; missing.length > 0 && seed < MAX_SEEDS; seed++) {
      assertEquals(runStorm({ seed, forks: [] }, subject).violation, null, `seed ${seed}`);
    }
    assertEquals(missing, []);
  });
}

function rewriting(change: (key: string, value: string | null) => Write[]): NodeClass {
  return nodeFinishingWith((keys, ...rest) => {
    const set = keys.set.bind(keys);
    keys.set = (key, value) => change(key, value).forEach(([key, value]) => set(key, value));
    return finishActions(keys, ...rest);
  });
}

const dropping = (part: string): NodeClass => rewriting((key, value) => [[key, key.includes(part) ? null : value]]);

/** Only a result that runs in a later entry waits long enough to be cancelled. */
function postponingResults(Base: NodeClass): NodeClass {
  return class extends (Base as typeof FollowingNode) {
    override step(input: Input): void {
      this.execution.runtime!.background.dueAfter = () => [];
      super.step(input);
    }
  };
}

const PLANTED: Readonly<Record<string, readonly [NodeClass, RegExp]>> = {
  "late-finish": [findBug("late-finish")!.subject.nodeClass!, /finishes the action .* a claim that it has lost/],
  "a result outlives a cancellation": [postponingResults(dropping(".results/")), /takes effect after its cancellation/],
  "an action never ends, because its lapsed claim is overlooked": [
    nodeReplacing(".actions.claim", (keys: Keys, ...rest: [never, never, never]) => {
      const scan = keys.scan.bind(keys);
      keys.scan = (start, ...range) => {
        const rows = start.endsWith("/running/") ? [] : scan(start, ...range);
        return start.includes(".claims/") ? rows.map(([key, value]) => [key, `9${value}`]) : rows;
      };
      return takeActions(keys, ...rest);
    }),
    /is due, and no worker can get it/,
  ],
  "an action never ends, because a failure costs no attempt": [
    rewriting((
      key,
      value,
    ) => [[key, value?.replace(/"left":\d+,"attempts":(\d+)/, '"left":$1,"attempts":$1') ?? null]]),
    /the attempts of the action .* do not run out/,
  ],
  "an action never ends, because a renewal lasts for a day": [
    nodeReplacing(
      ".actions.renew",
      (keys: Keys, request: never, now: number) => renewClaims(keys, request, now + 864e5),
    ),
    /does not lapse/,
  ],
  "a claim overlooks the shared ones": [
    nodeReplacing(".actions.claim", (keys: Keys, ...rest: [never, never, never]) => {
      const scan = keys.scan.bind(keys);
      keys.scan = (start, ...range) => start.includes(".claims/") ? [] : scan(start, ...range);
      return takeActions(keys, ...rest);
    }),
    /do not run out|a claim that it has lost/,
  ],
  "an action stays in its shared claim after a failure": [
    rewriting((key, value) => key.includes(".claims/") ? [] : [[key, value]]),
    /is due, and no worker can get it|a claim that it has lost|does not lapse/,
  ],
  "a result is not stored": [dropping("-result-"), /the result of the action .* has vanished/],
  "a failure deletes the action": [dropping("actions/"), /, the action .* has vanished/],
  "a failure is not queued again": [dropping("/pending/"), /is in no queue/],
  "a result is stored twice": [
    rewriting((key, value) => [[key, value], [key.replace(/\d{3}-result/, "000-result"), value]]),
    /has a second result/,
  ],
  "a success deletes nothing": [
    rewriting((key, value) => value === null ? [] : [[key, value]]),
    /claimed after it has finished|a claim that it has lost|no worker can get it/,
  ],
};

for (const [name, [nodeClass, expected]] of Object.entries(PLANTED)) {
  const test = /late-finish|cancellation|overlooked/.test(name) ? longTest : repeatedTest;
  test(`storms with workers find a planted bug without the machine's check: ${name}`, async () => {
    const { check: _, ...subject } = await deploying(false);
    for (let seed = 0; seed < MAX_SEEDS; seed++) {
      const { genes, violation } = runStorm({ seed, forks: [] }, { ...subject, nodeClass });
      if (violation === null) continue;
      assertMatch(violation.message, expected);
      return assertEquals(runStorm(genes, subject).violation, null);
    }
    throw new Error(`${MAX_SEEDS} storms have missed it`);
  });
}

const WRONG_RESULTS = {
  "breaks check": [["record", ["nobody", 1]], /check\(\) failed: a result has the amount 1/],
  "throws": [["record", 7], /the timer .*record.*TypeError/],
  "is unknown": [["recrod"], /recrod/],
  "is no command": ["done", /the action notify: "command" must be/],
} as const;

for (const [name, [result, expected]] of Object.entries(WRONG_RESULTS)) {
  Deno.test(`the dry run reports a worker's result that ${name}`, () => {
    const actions = { ...Payouts.definition.actions!, notify: action<string>({ sample: () => result as never }) };
    const Wrong = machine({ ...optionsOf(Payouts.definition), actions, sample: () => ["pay", ["notify", 0]] } as never);
    const { commands, what, why } = dryRun(() => new Wrong()).mistake!;
    assertMatch(commands.join(" "), /^\["pay",\["notify",0\]\] \(worker \d+ runs\)$/);
    assertMatch(`${what} ${why}`, expected);
  });
}

Deno.test("the dry run reports an action whose conversion throws", () => {
  const calls = { 2: { transfer: { argument: () => JSON.parse("") }, pay: "same", record: "same", cancel: "same" } };
  const Wrong = machine(optionsOf({ ...NewPayouts.definition, calls }) as never);
  assertMatch(
    dryRun(() => new Wrong(), () => new Payouts()).mistake!.what,
    /the action transfer: it cannot be converted/,
  );
});
