import { temporaryDirectory } from "../../../src/system/storage/temporary_directory.ts";
import { TimerMarker } from "../../../src/system/storage/timer_marker.ts";
import { assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";

systemTest("the timer marker counts the processes that end in one timer", () => {
  using directory = temporaryDirectory("paxos-test-");
  /** Returns the count for the last key of a process that ends after these marks. */
  const run = (...keys: (string | null)[]) => {
    const marker = new TimerMarker(`${directory.path}/A.json`);
    const counts = keys.map((key) => marker.mark(key));
    marker.close();
    return counts.at(-1);
  };
  assertEquals([run("a"), run("other", null, "a"), run("a"), run("b"), run("b", null), run("b")], [0, 1, 2, 0, 0, 0]);
  assertEquals(new TimerMarker(`${directory.path}/missing/A.json`).mark("a"), 0);
});
