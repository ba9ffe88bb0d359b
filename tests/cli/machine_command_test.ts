import { argumentOf } from "../../src/cli/machine/calls.ts";
import { UsageError } from "../../src/system/platform/errors.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes, assertThrows } from "../assert.ts";
import { failOnce, Hall, HOSTILE } from "../machine/actions/hall.ts";
import { longTest, systemTest } from "../permissions.ts";
import { startWithTokens } from "../server/http/token_cluster.ts";
import { until } from "../support/until.ts";
import { start } from "./backup_cluster.ts";
import { paxos } from "./fake_terminal.ts";

Deno.test("command-line arguments of a call are converted to JSON, and ambiguous ones are refused", () => {
  const accepted: [string[], unknown][] = [
    [["ann@example.com"], "ann@example.com"],
    [["19"], 19],
    [['"19"'], "19"],
    [["007"], "007"],
    [[""], ""],
    [['{"a":"b=c"}'], { a: "b=c" }],
    [["org=a=b", "rate=-0.5", "tags=[1]", "gone=null", "note="], {
      org: "a=b",
      rate: -0.5,
      tags: [1],
      gone: null,
      note: "",
    }],
  ];
  for (const [words, value] of accepted) assertEquals(JSON.parse(argumentOf(words)!), value);
  assertEquals(argumentOf([]), null);
  assertThrows(() => argumentOf(["[".repeat(50_000) + "]".repeat(50_000)]), UsageError, "nested more than 64");
  for (const words of [["1.10"], ["id=12345678901234567890"], ["1e5"], ["{a:1}"], ["a", "b"], ["a=1", "a=2"]]) {
    assertThrows(() => argumentOf(words), UsageError);
  }
});

Deno.test("a single word that may be base64 or NAME=VALUE is refused with both spellings", () => {
  assertThrows(() => argumentOf(["c2FsdA=="]), UsageError, `write '"c2FsdA=="', or '{"c2FsdA":"="}'`);
  assertThrows(() => argumentOf(["c2FsdHk="]), UsageError, `write '"c2FsdHk="', or '{"c2FsdHk":""}'`);
  assertEquals([argumentOf(["salt=c2FsdA=="]), argumentOf(["0a+b/A=="])], ['{"salt":"c2FsdA=="}', '"0a+b/A=="']);
});

systemTest("paxos machine shows a state machine, calls it, and retries its failed work", async (t) => {
  await using cluster = await start(Hall, undefined, 2);
  const run = (code: number, ...words: string[]) => cluster.run(code, ["machine", ...words]);
  const json = async (...words: string[]) => JSON.parse((await run(0, ...words, "--json")).split("\n")[0]!);

  await t.step("do and ask take fields, JSON and a version", async () => {
    assertEquals(await run(0, "do", "seat", "hall=main hall", "count=12"), "12");
    assertEquals(await run(0, "ask", "echo", "a=1", "b=x", "--machine-version", "1"), '{"a":1,"b":"x"}');
    assertEquals(await cluster.run(0, ["machine", "ask", "echo", "-"], "\ufeff[1]\r\n"), "[1]");
    assertStringIncludes(await run(1, "ask", "echo", "--machine-version", "2"), "version");
    assertEquals((await json("do", "seat", "hall=foyer", "count=1")).answer, 1);
    assertMatch(await run(1, "do", "crash"), /^not chosen: [^:]* TypeError$/);
    assertStringIncludes(await run(1, "do", "Seat"), "did you mean seat?");
    assertStringIncludes(await run(1, "ask", "seat"), "use `paxos machine do`");
  });

  await t.step("items shows keys as they were written, in pages that follow each other", async () => {
    assertMatch(await run(0, "items", "seats", "main hall, 2"), /^KEY +VALUE\n\["main hall",2\] +{"guest":"ann"}$/);
    const numbers = [];
    for (let after = null; numbers.length === 0 || after !== null;) {
      const page = await json("items", "seats", "main", "--limit", "5", ...after ? ["--after", after] : []);
      numbers.push(...page.items.map(({ key }: { key: unknown[] }) => key[1]));
      after = page.after;
    }
    assertEquals(numbers, Array.from({ length: 12 }, (_, index) => index + 1));
    assertStringIncludes(await run(1, "items", "seat"), "the machine has: notes, seats");
    assertStringIncludes(await run(1, "items", "notes"), "has no items");
    await run(2, "items", ".timers");
  });

  await failOnce(cluster.client, "mail", 15);
  await failOnce(cluster.client, "hook", 2);
  await run(0, "do", "later", "0");
  await until("the timer has failed", async () => (await json("show")).timers.failed === 1);

  await t.step("machine and status count failed actions, and status suggests a command that lists them", async () => {
    const overview = await run(0);
    for (
      const line of [/seats +13\n/, /hook +2 +0 +0 +0/, /mail +0 +0 +0 +15/, /hook is being retried after 1 failed/]
    ) {
      assertMatch(overview, line);
    }
    const status = await cluster.run(0, ["status"]);
    assertStringIncludes(status, "15 actions have failed (mail), and 1 timer has failed, including calls of crash");
    const listed = await run(0, .../machine (actions [^`]*)/.exec(status)![1]!.split(" "));
    assertMatch(listed, /mail +failed \d+ seconds? ago +1 of 1 +- +<img .* \\u001b\[2J/);
    assertStringIncludes(listed, "machine retry mail");
  });

  await t.step("machine actions and machine timers are listed separately, and an ID shows the argument", async () => {
    const { actions, more } = await json("actions", "--limit", "16");
    assertEquals([actions.length, more, actions[0].argument, actions.at(-1).state], [16, true, HOSTILE, "pending"]);
    assertStringIncludes(await run(0, "actions", actions[0].id), '\nargument: "<img');
    assertEquals((await json("timers")).timers.map(({ name }: { name: string }) => name), ["crash"]);
    assertStringIncludes(await run(1, "actions", "mial"), "actions are: hook, mail");
  });

  await t.step("machine retry also ends backoffs, and machine cancel takes only failed work by default", async () => {
    for (const words of [["cancel"], ["cancel", ""], ["retry", "mail", "--all"], ["cancel", "--all", "--state", "x"]]) {
      await run(2, ...words);
    }
    assertStringIncludes(await run(1, "cancel", "hook"), "2 pending");
    assertEquals(await run(0, "retry", "hook"), "retried 2");
    const [{ id }] = (await json("actions", "mail")).actions;
    assertEquals(await run(0, "retry", id), "retried 1");
    assertStringIncludes(await run(1, "retry", "hook", "--as", "seat"), "can become only another action");
    assertEquals(await run(0, "cancel", "--all"), "cancelled 15");
    assertEquals((await json("cancel", "--all", "--state", "waiting")).cancelled, 3);
    await run(0, "do", "later", "1000000");
    assertStringIncludes(await run(1, "cancel", "crash"), "--state all");
  });
});

systemTest("paxos machine writes nothing to a cluster without a state machine", async () => {
  await using cluster = await start(undefined, undefined, 2);
  for (const words of [[], ["do", "add"], ["retry", "--all"]]) {
    assertStringIncludes(await cluster.run(1, ["machine", ...words]), "runs no state machine");
  }
  assertEquals(JSON.parse(await cluster.backup()).value, null);
});

longTest("paxos machine shows a token only what it may read", async () => {
  const rights = { seats: { read: ["_machine/seats/"] }, timers: { read: ["_machine/.timers"] } };
  await using cluster = await startWithTokens(rights, { createMachine: () => new Hall() });
  const client = await cluster.servers.client();
  await client.connect(Hall).do("seat", { hall: "a", count: 1 });
  await failOnce(client, "mail", 1);
  const run = async (token: string, line: string) => {
    const file = `${cluster.servers.directory}/${token}`;
    Deno.writeTextFileSync(file, token, { mode: 0o600 });
    const found = await paxos(["machine", ...line.split(" "), "--url", cluster.http.url(""), "--token-file", file]);
    return `${found.code} ${found.printed.join("\n")}`;
  };
  assertMatch(await run("seats", "items seats"), /^0 .*"ann"/s);
  assertMatch(await run("timers", "actions"), /^0 .*<img/s);
  const overview = await run("timers", "show");
  assert(/^0 .*mail/s.test(overview) && !overview.includes("seats"), overview);
  const refused = [["seats", "actions"], ["seats", "items notes"], ["timers", "items seats"], ["timers", "retry mail"]];
  for (const [token, line] of refused) assertEquals(await run(token!, line!), "1 ", line);
  for (const [token, name] of [["seats", "(other)"], ["timers", "mail"]]) {
    const { text } = await cluster.ask(token!, "GET /metrics");
    assertStringIncludes(text, `paxos_actions{name="${name}",state="failed"} 1`);
    assertEquals(text.includes("hook"), token === "timers");
  }
  const counts = (query: string) => cluster.ask("seats", `GET /queries/.collections${query}`);
  assertEquals((await counts("")).status, 403);
  assertEquals(JSON.parse((await counts('?argument={"prefix":"_machine/seats/"}')).text).collections, [{
    name: "seats",
    count: 1,
  }]);
});
