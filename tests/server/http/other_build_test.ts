import { PaxosClient } from "../../../src/client/client.ts";
import { assertEquals } from "../../assert.ts";
import { NewNotes, OldNotes } from "../../machine/releases.ts";
import { systemTest } from "../../permissions.ts";
import { TestTokens } from "./access.ts";
import { HttpCluster } from "./service.ts";

systemTest("a node whose build is not the recorded one answers every call over HTTP", async () => {
  const builds = [NewNotes, OldNotes, OldNotes];
  const tokens = new TestTokens({ root: { write: [""] } });
  await using http = await HttpCluster.start({ createMachine: () => new (builds.shift()!)(), tokens });
  const states = [...http.servers.running.values()].map(({ node }) => node);
  await http.servers.until("a build has taken over", () => states.every(({ state }) => !state.dataVersion!.isEmpty));
  const { name } = states.find(({ state }) => state.dataVersion!.isUnrecorded)!;
  const ask = (method: string, path: string, more = {}) =>
    http.ask(method, path, { name, authorization: "Bearer root", ...more });
  const add = async (key: string) => JSON.parse((await ask("POST", "/commands/add", { body: `"${key}"` }))[2]).answer;

  const local = await ask("GET", "/queries/count?local");
  assertEquals([local[0], JSON.parse(local[2])], [200, "old 0"]);
  assertEquals(await add("a"), "old");
  assertEquals(JSON.parse((await ask("GET", "/queries/count"))[2]), "old 1");
  const [, etag] = await ask("GET", "/queries/count?after=");
  const changed = ask("GET", `/queries/count?after=${encodeURIComponent(etag!)}`);
  await add("b");
  assertEquals(JSON.parse((await changed)[2]), "old 2");

  using client = await PaxosClient.open({ urls: [http.url("", name)], token: "root" });
  const notes = client.connect(NewNotes);
  assertEquals(await Promise.all([notes.do("add", "c"), notes.do("add", "d")]), ["old", "old"]);
  assertEquals(await Promise.all([notes.ask("count"), notes.ask("has", "c")]), ["old 4", "old true"]);
  assertEquals(await notes.ask("count", undefined, { atLeast: notes.token }), "old 4");
  for await (const answer of notes.watch("count")) {
    if (answer === "old 5") break;
    assertEquals([answer, await notes.do("add", "e")], ["old 4", "old"]);
  }
});
