import { PaxosClient } from "../../../src/client/client.ts";
import type { Token } from "../../../src/system/security/token.ts";
import { assertEquals } from "../../assert.ts";
import { FakeTerminal, paxos } from "../../cli/fake_terminal.ts";
import { until } from "../../support/until.ts";
import { TestTokens } from "./access.ts";
import { HttpCluster } from "./service.ts";

export const TOKEN_A = { write: ["a/"] };
export const TOKEN_B = { write: ["b/"] };

/** Starts three nodes. By default, tokens a and b each write their own folder. */
export async function startWithTokens(
  given: Record<string, Partial<Token>> = { a: TOKEN_A, b: TOKEN_B },
  options: Parameters<typeof HttpCluster.start>[0] = {},
) {
  await using stack = new AsyncDisposableStack();
  const tokens = new TestTokens(given);
  const http = stack.use(await HttpCluster.start({ ...options, tokens }));
  const { servers } = http;
  const states = () => [...servers.running.values()].map(({ node }) => node.state);
  const config = `${servers.directory}/paxos.json`;
  const { cluster, nodes, directory: stateDir } = servers;
  Deno.writeTextFileSync(config, JSON.stringify({ cluster, nodes, stateDir }));
  const run = (line: string) => paxos(line.split(" "), new FakeTerminal(null, { PAXOS_CONFIG: config }));
  const owned = stack.move();
  return {
    ...{ http, servers, tokens, states, run },
    /** `request` is a method and a path. */
    async ask(token: string, request: string, body?: string, name = "A"): Promise<{ status: number; text: string }> {
      const [method, path] = request.split(" ") as [string, string];
      const more = { name, authorization: `Bearer ${token}`, ...(body !== undefined && { body }) };
      const [status, , text] = await http.ask(method, path, more);
      return { status, text };
    },
    /** Opens a client that uses `/rpc` of node A. */
    library: async (token: string) =>
      owned.adopt(await PaxosClient.open({ urls: [http.url("")], token }), (client) => client.close()),
    async setQuota(bytes: number): Promise<void> {
      assertEquals((await run(`quota ${bytes}`)).code, 0);
      await until("all know the quota", () => states().every(({ quota }) => quota === bytes));
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

export type TokenCluster = Awaited<ReturnType<typeof startWithTokens>>;
