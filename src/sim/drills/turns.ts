import { SLICE_MS } from "../../machine/run/scheduler.ts";
import { timersIn } from "../../machine/timers/timer_rows.ts";
import { CALL_MS } from "../world/host.ts";
import type { Drill } from "./drill.ts";
import { chainOf } from "../faults/losses.ts";

export const TURNS_RULE = "commands and due timers take turns, so that neither starves the other";

/** A call of this length fills a slice, but is not so slow that its output is shared and gets priority. */
const BUSY_MS = SLICE_MS + 5;
const ROUNDS = 4;
/** The drill waits only for timers that are due within this time. */
const SOON_MS = 1000;
/** With a storm's tiny entries, a command may wait behind one of an evicted session until that times out. */
const COMMAND_LIMIT_MS = 30_000;
const TIMER_LIMIT_MS = 10_000;

/** Makes commands and timers compete: every call takes so long that an entry holds only one. */
export function takeTurns(drill: Drill): void {
  const { driver, driver: { hosts } } = drill;
  for (const host of hosts) {
    host[CALL_MS] = BUSY_MS;
    // The liveness phase has stopped the timers, so that the nodes could converge.
    if (host.node !== null) host.node.replication.proposals.holds = null;
  }
  drill.background = () => {
    for (const { name: node } of hosts.filter(({ isBusy }) => isBusy)) {
      drill.step({ kind: "pause", node });
      driver.schedule({ kind: "resume", node }, BUSY_MS);
    }
  };
  for (let round = 0; round < ROUNDS; round++) {
    if (!drill.until(driver.beginWrites(1), COMMAND_LIMIT_MS)) {
      return drill.fail(TURNS_RULE, `a command got no answer for ${COMMAND_LIMIT_MS / 1000} s, beside timers`);
    }
  }
  const keepWriting = driver.beginWrites(Infinity);
  // A timer may rightly wait, as for space in the store or for its command.
  const isExcused = () => hosts.some(({ node }) => node?.execution.runtime?.background.waiting.size);
  for (let round = 0; round < ROUNDS; round++) {
    const key = nextTimer(drill);
    if (
      key !== undefined && !drill.until(() => keepWriting() || nextTimer(drill) !== key || isExcused(), TIMER_LIMIT_MS)
    ) {
      return drill.fail(TURNS_RULE, `a due timer did not run for ${TIMER_LIMIT_MS / 1000} s, beside commands`);
    }
  }
}

/** Returns the key of the earliest timer, if that is due soon. */
export function nextTimer({ world }: Drill): string | undefined {
  const { store, now } = chainOf(world).state;
  const [first] = store === null ? [] : timersIn(store.rows);
  return first !== undefined && first[0] <= now + SOON_MS ? first[1].key : undefined;
}
