import { Descendants } from "../../../src/system/processes/descendants.ts";
import { Lineage } from "../../../src/system/processes/lineage.ts";
import { listFromProc, listFromPs } from "../../../src/system/processes/process_list.ts";
import { assertEquals, assertMatch } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { until } from "../../support/until.ts";
import { FakeTerminal } from "../../cli/fake_terminal.ts";
import { Step } from "../../cli/steps.ts";

type Row = [pid: number, parent: number, group: number, session: number, started?: number];

function select(lineage: Lineage, ...rows: Row[]): number[] {
  const listed = rows.map(([pid, parent, group, session, started = 1]) => ({
    pid,
    parent,
    group,
    session,
    started,
    name: "",
  }));
  return lineage.select(listed).map(({ pid }) => pid).sort();
}

Deno.test("a process tree includes orphans and their sessions, but not the group that the command shares", () => {
  const lineage = new Lineage([[20, null]]);
  assertEquals(
    select(lineage, [10, 1, 10, 10], [11, 10, 10, 10], [22, 21, 22, 22], [21, 20, 10, 10], [20, 10, 10, 10]),
    [20, 21, 22],
  );
  assertEquals(select(lineage, [10, 1, 10, 10], [21, 1, 10, 10], [24, 1, 23, 22]), [21, 24]);
});

Deno.test("a process tree excludes a process that reuses a PID", () => {
  const lineage = new Lineage([[20, null]]);
  assertEquals(select(lineage, [20, 1, 20, 20], [21, 20, 21, 20]), [20, 21]);
  assertEquals(select(lineage, [20, 1, 20, 20, 2], [30, 20, 20, 20, 2]), []);
  assertEquals(select(lineage, [31, 1, 21, 21, 3]), []);
});

Deno.test("a process tree includes a reported process only if it is listed with the same start time", () => {
  const rows = [[20, 20, 1], [21, 20, 2], [30, 30, 2], [41, 40, 2]] as const;
  const listed = rows.map(([pid, session, started]) => ({
    pid,
    parent: 1,
    group: session,
    session,
    started,
    name: "",
  }));
  assertEquals(new Lineage([]).select(listed, [[20, 1], [30, 1], [40, 1]]).map(({ pid }) => pid), [20, 21]);
});

systemTest("/proc and ps list a process whose name imitates their fields", async () => {
  using step = new Step();
  const script = `exec ${step.command('printf "a) Z 1\\n1 (b" > /proc/$$/comm')}`;
  await using child = new Deno.Command("sh", { args: ["-c", script], detached: true }).spawn();
  await step.started();
  for (const list of [listFromProc, listFromPs]) {
    const { parent, group, session, started, name } = (await list()).find(({ pid }) => pid === child.pid)!;
    assertEquals([parent, group, session, started > 0], [Deno.pid, child.pid, child.pid, true]);
    assertMatch(name, /^a\) Z 1.1 \(b$/s);
  }
}, { needs: ["sh", "ps", "setsid"] });

systemTest("a process that may not be signalled is named and waited for", async () => {
  await using child = new Deno.Command("sleep", { args: ["60"] }).spawn();
  const terminal = new FakeTerminal();
  const { kill } = Deno;
  using _ = { [Symbol.dispose]: () => void Object.assign(Deno, { kill }) };
  Object.assign(Deno, {
    kill(): never {
      throw new Deno.errors.PermissionDenied();
    },
  });
  const options = { marker: "UNUSED_MARKER", keepsDaemons: false, terminal, hasLostLease: () => true };
  await using descendants = new Descendants({ known: [[child.pid, null]], ...options });
  const stopped = descendants.stop(0).then(() => "stopped");
  await until("it is reported", () => terminal.noted.length > 0);
  assertEquals(await Promise.race([stopped, "waiting"]), "waiting");
  child.kill();
  await stopped;
  assertMatch(
    terminal.noted.join("\n"),
    /^warning: .* still run: sleep \(PID \d+\); this user may not .*another host.*$/,
  );
}, { needs: ["sleep"] });
