import { PaxosClient } from "../../../src/client/client.ts";
import { assertEquals, assertStringIncludes } from "../../assert.ts";
import { Post } from "../../machine/actions/post.ts";
import { systemTest } from "../../permissions.ts";
import { TestTokens } from "../../server/http/access.ts";
import { HttpCluster } from "../../server/http/service.ts";
import { until } from "../../support/until.ts";

const TOKENS = {
  root: { write: [""] },
  worker: { write: ["_machine/.actions/mail/", "_machine/commands/record/"] },
  caller: { write: ["_machine/commands/"], read: ["_machine/queries/"] },
  operator: { write: ["_machine/.timers"] },
  reader: { read: [""] },
};

systemTest("workers run actions over HTTP", async (test) => {
  await using http = await HttpCluster.start({
    size: 2,
    createMachine: () => new Post(),
    tokens: new TestTokens(TOKENS),
  });
  const send = async (token: string, command: string, fields: object = {}) => {
    const body = JSON.stringify({ name: "mail", ...fields });
    const [status, , text] = await http.ask("POST", `/commands/${command}`, { authorization: `Bearer ${token}`, body });
    return { status, answer: status === 200 ? JSON.parse(text).answer : text };
  };
  const get = (token: string, path: string) => http.ask("GET", path, { authorization: `Bearer ${token}` });
  const isLogged = async (text: string): Promise<boolean> => (await get("root", "/queries/log"))[2].includes(text);

  await test.step("claiming, renewing and finishing actions need the right to that action", async () => {
    for (const [name, fields] of Object.entries({ claim: {}, renew: { claims: [] }, finish: { results: [] } })) {
      const command = `.actions.${name}`;
      assertEquals((await send("worker", command, fields)).status, 200, name);
      for (const token of ["caller", "operator", "reader"]) {
        assertEquals((await send(token, command, fields)).status, 403, `${name} by ${token}`);
      }
      for (const other of ["mailAll", "mail/", ["mail"], undefined]) {
        assertEquals((await send("worker", command, { ...fields, name: other })).status, 403, `${name} of ${other}`);
      }
    }
    const due = (name: string): string =>
      `/queries/.actions.due?argument=${encodeURIComponent(JSON.stringify({ name }))}`;
    assertEquals((await get("worker", due("mail")))[0], 200);
    assertEquals((await get("worker", due("mailAll")))[0], 403);
    assertEquals((await get("caller", due("mail")))[0], 403);
    assertEquals((await get("worker", "/queries/.timers"))[0], 403);
  });

  await test.step("finishing an action needs the right to its result command", async () => {
    await send("caller", "order");
    const [{ claim }] = (await send("worker", ".actions.claim")).answer.actions;
    const finish = (...commands: unknown[]) =>
      send("worker", ".actions.finish", { results: commands.map((command) => ({ claim, command })) });
    assertEquals((await finish(["record", "denied"], ["recordType"])).status, 403);
    assertEquals((await finish([".timers.cancel", { state: "all" }])).status, 403);
    assertEquals((await finish(["record", "allowed"])).answer, { lost: [] });
    await until("the result is recorded", () => isLogged("allowed"));
  });

  await test.step("a worker needs no extra rights, and a forbidden result does not delay the others", async () => {
    using client = await PaxosClient.open({ urls: [http.url("")], token: "worker" });
    for (const text of ["forbidden", "by the client"]) await send("caller", "order", { text });
    const working = client.connect(Post).work(
      "mail",
      (text) => text === "forbidden" ? ["recordType"] : ["record", text],
      { onError() {} },
    );
    await until("the result is recorded", () => isLogged("by the client")).finally(() => client.close());
    await working;
    assertStringIncludes((await get("root", "/metrics"))[2], "paxos_timers_failed 0");
    assertStringIncludes((await get("root", "/queries/.timers"))[2], '"call":["mail","forbidden"');
  });
});
