import { collection, machine } from "../../src/machine/machine.ts";
import { excerptOf } from "../../src/store/limits.ts";
import { assert, assertEquals } from "../assert.ts";
import { afterRun, MachineCluster, MODES, NAMES, spend } from "./machine_cluster.ts";
import { machineOptions } from "./machines.ts";

const LONG = "x".repeat(5000);

let onSlowRun = () => {};

const OPTIONS = machineOptions({
  name: "lengths",
  collections: { totals: collection<"n", number>(), notes: collection<string, string>() },
  commands: {
    add({ totals }, text: string) {
      if (text.endsWith("bad")) throw new Error("a bad ending");
      if (text.endsWith("slow")) {
        afterRun(onSlowRun);
        spend(100);
      }
      totals.set("n", (totals.get("n") ?? 0) + text.length);
      return totals.get("n");
    },
    later: (_, text: string, { now, timers }) => void timers.schedule(now + 10, "add", text),
  },
  queries: { total: ({ totals }) => totals.get("n"), note: ({ notes }) => notes.get("a") },
});
const Lengths = machine(OPTIONS);

const add = (text: string) => JSON.stringify(["add", text]);

/** Returns the text of the last chosen call, or the value of the last put. */
function lastChosen({ chain }: MachineCluster): string | null {
  const last = [...chain.values()].flatMap(({ operations = [] }) => operations).findLast((operation) =>
    operation.kind !== "commit" || operation.call.kind !== "maintenance"
  )!;
  if (last.kind === "put") return last.value;
  assert(last.kind === "commit" && last.call.kind !== "batch");
  return last.call.text;
}

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a long argument is not replicated, at the leader and through a follower, ${mode}`, () => {
    const cluster = new MachineCluster(Lengths, { nodeClass, hasFlowControl: () => true });
    for (let count = 0; count < 20; count++) cluster.command("add", "");
    const leader = cluster.running;
    let streamsAhead = false;
    cluster.isLost = (from, _to, message) => {
      streamsAhead ||= from === leader && message.type === "chunk" && message.kind === "update";
      return false;
    };
    const value = add("x".repeat(100_000));
    for (const offset of [0, 1]) {
      const call = cluster.submit({ value }, NAMES.indexOf(leader) + offset);
      assert(cluster.runUntil(() => call.outcome !== undefined));
      assertEquals(call.outcome!.text, `${100_000 * (offset + 1)}`);
      assertEquals(lastChosen(cluster), excerptOf(value));
      assertEquals(streamsAhead, false);
    }
    cluster.restart(NAMES);
    assertEquals(cluster.everywhere("total"), 200_000);
  });

  Deno.test(`refusals and idempotency keys see the end of a long argument, ${mode}`, () => {
    const cluster = new MachineCluster(Lengths, { nodeClass });
    assertEquals(cluster.command("add", `${LONG}bad`).text, "a bad ending");
    assertEquals(lastChosen(cluster), excerptOf(add(`${LONG}bad`)));
    const write = (ending: string) => cluster.write({ value: add(LONG + ending), idempotencyKey: "key" });
    assertEquals(write("a").text, "5001");
    assertEquals(lastChosen(cluster), excerptOf(add(`${LONG}a`)));
    assertEquals(write("a").text, "5001");
    assertEquals(write("b").code, "key_reused");
    assertEquals(cluster.everywhere("total"), 5001);
  });
}

Deno.test("a command's text is truncated in the log entry only if it has over 4,000 characters", () => {
  const cluster = new MachineCluster(Lengths);
  for (const length of [4000, 4001]) {
    const value = add("x".repeat(length - add("").length));
    cluster.write({ value });
    assertEquals(lastChosen(cluster), length > 4000 ? excerptOf(value) : value);
  }
});

Deno.test("an unknown command and a repair work with a long argument, and timers and plain writes stay whole", () => {
  const cluster = new MachineCluster(Lengths);
  assertEquals(cluster.command("absent", LONG).code, "unknown_name");
  assertEquals(lastChosen(cluster), excerptOf(JSON.stringify(["absent", LONG])));
  const repair = [".repair", { key: "_machine/notes/a", value: JSON.stringify(LONG), expect: null }];
  cluster.command(...repair);
  assertEquals(lastChosen(cluster), excerptOf(JSON.stringify(repair)));
  assertEquals(cluster.everywhere("note"), LONG);
  cluster.command("later", LONG);
  assertEquals(cluster.everywhere("total"), LONG.length);
  assertEquals(lastChosen(cluster), add(LONG));
  cluster.write({ key: "plain", value: LONG });
  assertEquals(lastChosen(cluster), LONG);
});

Deno.test("a slow command whose output has gone stale runs again with its whole argument", () => {
  const cluster = new MachineCluster(Lengths);
  cluster.command("add", "");
  let runs = 0;
  onSlowRun = () => void (runs++ === 0 && cluster.isolate("A"));
  const value = add(`${LONG}slow`);
  const answers = cluster.propose("A", value, {}, 30_000);
  cluster.run(500);
  cluster.propose("B", add("1"));
  cluster.run(500);
  cluster.heal();
  assert(cluster.runUntil(() => answers.length > 0));
  assertEquals(cluster.everywhere("total"), 5005);
  assertEquals(runs, 2);
  assertEquals(lastChosen(cluster), excerptOf(value));
});
