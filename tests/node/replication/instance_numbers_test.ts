// Where a rebuilt cluster continues.
import { Random } from "../../../src/machine/define/random.ts";
import { instanceAfterRecovery, MAX_SKIP_TO, maySpanRecovery } from "../../../src/protocol/instance_numbers.ts";
import { ChainState } from "../../../src/store/chain_state.ts";
import { Members } from "../../../src/store/members.ts";
import { POSITIONS, revisionAt } from "../../../src/store/steps.ts";
import { recoveredState } from "../../../src/system/storage/recovery.ts";
import { assert } from "../../assert.ts";

const SECOND = 1000;
const HOUR = 3_600_000;
const YEAR = 365 * 86_400_000;
const snapshot = new ChainState(new Members([])).save();

/** The rates that guides/recovery.md allows, in instances per millisecond. */
const maxRate = (untilMs: number): number => untilMs < Date.UTC(2034, 0) ? 5 : 1;

const REBUILD = {
  recover: (instanceNumber: number, nowMs: number) =>
    recoveredState({ instanceNumber, snapshot }, { name: "A", address: "A", nowMs }).instanceNumber,
  restore: instanceAfterRecovery,
  e2bfcbf: (instanceNumber: number, nowMs: number) => Math.max(instanceNumber + 1e7, nowMs - Date.UTC(2026, 0)),
};

Deno.test("every rebuilt cluster starts above all earlier ones, whichever copy it is built from", () => {
  for (let seed = 1; seed <= 500; seed++) {
    const random = new Random(seed);
    const upTo = (limit: number) => Math.floor(random.between(0, limit));
    let nowMs = Date.UTC(2026, 11) + upTo(random.pick([HOUR, 8 * YEAR, 25 * YEAR]));
    let instance = 1;
    let highest = 0;
    const copies = [instance];
    const olderRecoveries = random.pick([0, 1, 3]);
    for (let count = 0; count < 20; count++) {
      const runMs = upTo(random.pick([0, 5 * SECOND, 3 * HOUR, YEAR / 4]));
      nowMs += runMs;
      const chosen = Math.floor(runMs * maxRate(nowMs) * random.pick([0, 0.001, 1]));
      copies.push(instance + random.pick([0, upTo(chosen), chosen]));
      highest = Math.max(highest, instance + chosen);
      nowMs += random.pick([5 * SECOND, HOUR]);
      const how = count < olderRecoveries ? "e2bfcbf" : random.pick(["recover", "restore"] as const);
      instance = REBUILD[how](random.pick([copies.at(-1)!, random.pick(copies)]), nowMs);
      if (how === "e2bfcbf") continue;
      const story = `seed ${seed}: ${how} ${count} continues at ${instance}, after ${highest}`;
      assert(revisionAt(instance - 1) > revisionAt(highest, POSITIONS - 1), story);
      assert(maySpanRecovery(highest, instance), `${story}, which a long poll would miss`);
      assert(instance <= MAX_SKIP_TO, story);
    }
  }
});

Deno.test("a recovery continues far above its copy if the clock is behind it", () => {
  assert(instanceAfterRecovery(52, 0) > 1_000_000, "a clock that was never set");
  const ahead = instanceAfterRecovery(52, Date.UTC(2030, 0));
  assert(instanceAfterRecovery(ahead, Date.UTC(2027, 0)) > ahead + 1_000_000, "a clock that was fast last time");
});

Deno.test("revisions stay safe integers after 100,000 recoveries, and the limit is reached in 2063", () => {
  let instance = 0;
  for (let count = 0; count < 100_000; count++) {
    instance = instanceAfterRecovery(instance, Date.UTC(2063, 0) + count * SECOND);
  }
  assert(instance <= MAX_SKIP_TO && Number.isSafeInteger(revisionAt(2 * MAX_SKIP_TO - 3, POSITIONS - 1)));
  assert(instanceAfterRecovery(0, Date.UTC(2064, 0)) > MAX_SKIP_TO);
});
