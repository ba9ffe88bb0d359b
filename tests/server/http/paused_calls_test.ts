import { collection, machine } from "../../../src/machine/machine.ts";
import { assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { TestTokens } from "./access.ts";
import { HttpCluster } from "./service.ts";

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

for (const master of [false, true]) {
  systemTest(`a paused HTTP call ends with its connection or its token's right (master: ${master})`, async () => {
    let isBroken = false;
    const attempts: string[] = [];
    const Users = machine({
      name: "users",
      collections: { users: collection<string, number>().index("all", () => [isBroken ? NaN : 0]) },
      commands: {
        add({ users }) {
          isBroken = false;
          users.set("zoe", 1);
          // Scans are unavailable while the function fails on a stored item.
          isBroken = true;
        },
        scan: ({ users }, caller: string) => (attempts.push(`command ${caller}`), users.all.scan()),
      },
      queries: { scan: ({ users }, caller: string) => (attempts.push(`query ${caller}`), users.all.scan()) },
    });
    const all = { write: [""] };
    const tokens = new TestTokens({ leaves: all, removed: all, narrowed: all });
    await using cluster = await HttpCluster.start({ createMachine: () => new Users(), tokens, master });
    assertEquals((await cluster.ask("POST", "/commands/add", { authorization: "Bearer leaves" }))[0], 200);
    const connection = new AbortController();
    const calls = ["leaves", "removed", "narrowed"].flatMap((token) => {
      const options = {
        headers: { authorization: `Bearer ${token}` },
        signal: token === "leaves" ? connection.signal : null,
      };
      return [
        fetch(cluster.url("/commands/scan"), { ...options, method: "POST", body: `"${token}"` }),
        fetch(cluster.url(`/queries/scan?argument="${token}"`), options),
      ].map((call) => call.then((response) => response.text().then(() => response.status), () => null));
    });
    await cluster.servers.until("each call has run", () => new Set(attempts).size === calls.length);
    connection.abort();
    tokens.replace({ leaves: all, narrowed: { write: ["other/"] } });
    assertEquals(await Promise.all(calls), [null, null, 401, 401, 403, 403]);
    await sleep(200);
    attempts.length = 0;
    await sleep(600);
    assertEquals(attempts, []);
  });
}
