// Which outages end a long-running command. outages_test.ts runs the commands themselves.
import { outageCause } from "../../src/cli/shared/outage_cause.ts";
import type { GetOptions, PaxosClient } from "../../src/client/client.ts";
import { loadConfiguration } from "../../src/system/config/configuration.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { systemTest } from "../permissions.ts";

const NODES = { A: { host: "127.0.0.1", port: 1 }, B: { host: "127.0.0.1", port: 2 } };
const OBJECTION = { kind: "wrong_secret", text: "node A has another secret" };

interface Situation {
  /** The nodes that belong to another cluster. The others are silent. */
  readonly foreign?: string;
  readonly objects?: boolean;
  /** What has changed in the configuration file. */
  readonly edit?: object;
  /** The nodes that answer a client with the changed file. */
  readonly confirming?: string;
}

async function causeIn({ foreign = "", objects = false, edit = {}, confirming = "" }: Situation): Promise<string> {
  using cleanUp = new DisposableStack();
  const configFile = cleanUp.adopt(Deno.makeTempFileSync(), Deno.removeSync);
  const write = (keys: object) =>
    Deno.writeTextFileSync(configFile, JSON.stringify({ cluster: "x", nodes: NODES, ...keys }));
  write({});
  const configuration = loadConfiguration({ configFile });
  write(edit);
  const client = {
    nodes: ["A", "B", "C"],
    get: ({ node = "" }: GetOptions) =>
      foreign.includes(node)
        ? { outcome: "refused", code: "other_cluster_name", reason: `node ${node} belongs to cluster "y"` }
        : { outcome: "unknown" },
    objectionOf: () => objects ? OBJECTION : null,
  };
  const cause = await outageCause(
    client as unknown as PaxosClient,
    configuration,
    () => Promise.resolve([...confirming]),
  );
  return cause === null ? "none" : `${cause.isFinal ? "exit" : "wait"}: ${cause.text}`;
}

systemTest(
  "a client stops waiting if a majority has another cluster name, or the configured name changed",
  async () => {
    assertEquals(await causeIn({ foreign: "BC" }), 'exit: node B belongs to cluster "y"');
    const edit = { cluster: "y" };
    assertMatch(await causeIn({ edit }), /^wait: .* but no node answers under that name/);
    assertMatch(await causeIn({ edit, confirming: "A" }), /^exit: .* now names the cluster "y" instead of "x"/);
    for (const situation of [{}, { foreign: "A" }, { edit: { nodes: 1 } }]) {
      assertEquals(await causeIn(situation), "none");
    }
  },
);

systemTest("a wrong secret ends the wait only if the configuration now names a secret that works", async () => {
  const edit = { secretFile: "new" };
  assertEquals(await causeIn({ objects: true }), `wait: ${OBJECTION.text}`);
  assertEquals(await causeIn({ edit }), "none");
  assertMatch(await causeIn({ objects: true, edit }), /^wait: .* but that does not help/);
  assertMatch(
    await causeIn({ objects: true, edit, confirming: "A" }),
    /^exit: node A has another secret, and "secretFile" in/,
  );
});
