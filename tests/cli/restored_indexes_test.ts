import { awaitRestoredIndexes } from "../../src/cli/backup/load_command.ts";
import { ROUTER } from "../../src/client/api/options.ts";
import { assertEquals } from "../assert.ts";

/** The findings of each status in turn; `null` is silence. */
const CASES: Record<string, [Record<string, (string[] | null)[]>, boolean]> = {
  "a build, a check and a switch": [{ A: [["restoring"], ["checking_items"], ["switch_due"], []], B: [[]] }, true],
  "a node that is down": [{ A: [["restoring"], []], B: [null] }, true],
  "a node that falls silent during its build": [{ A: [["restoring"], null], B: [[]] }, false],
  "no answer": [{ A: [null], B: [null] }, false],
};

for (const [title, [statuses, isConfirmed]] of Object.entries(CASES)) {
  Deno.test(`restore ${isConfirmed ? "confirms" : "doubts"} the indexes after ${title}`, async () => {
    const client = {
      nodes: Object.keys(statuses),
      [ROUTER]: { nodes: { book: { isUnresolved: () => false } } },
      objectionOf: () => null,
      status(name: string) {
        const codes = statuses[name]!.shift()!;
        return Promise.resolve(codes && { troubles: codes.map((code) => ({ code })) });
      },
    };
    assertEquals(await awaitRestoredIndexes(client as never, new AbortController().signal), isConfirmed);
    assertEquals(Object.values(statuses).flat(), []);
  });
}
