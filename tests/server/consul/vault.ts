// Two Vault servers on three node processes. The active server talks to A, and the standby to B.
import { assertEquals, assertRejects } from "../../assert.ts";
import { TOKEN } from "../../support/tokens.ts";
import { Nodes } from "./nodes.ts";
import { all, ask, until } from "./programs.ts";
import { Secrets } from "./vault_secrets.ts";
import { VaultServer } from "./vault_server.ts";

async function deploy(stack: AsyncDisposableStack, ...flags: string[]): Promise<[Nodes, VaultServer, VaultServer]> {
  const nodes = stack.use(new Nodes("vault/", flags));
  await nodes.startAll();
  const active = stack.use(new VaultServer(nodes.url("A"), TOKEN));
  const standby = stack.use(new VaultServer(nodes.url("B"), TOKEN));
  await standby.unseal(await active.initialize());
  await standby.becomes("standby");
  return [nodes, active, standby];
}

/** Wipes B and kills the active server, both under load. The survivor then reads everything through the refilled B. */
export async function vaultFailover(count: number): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const [nodes, active, standby] = await deploy(stack);
  const secrets = new Secrets(count);
  await secrets.write(active, 0.4);
  await all([secrets.write(active, 0.8), nodes.wipe("B").then(() => nodes.start("B"))]);
  await all<unknown>([
    assertRejects(() => secrets.write(active), TypeError),
    until("the writes go on", () => secrets.progress > 0.81).then(() => active.kill()),
  ]);
  // The other scenario waits for a session to expire. This one takes the guide's shortcut.
  const [{ Session }] = (await ask(nodes.url("C"), "GET", `kv/vault/core/lock?token=${TOKEN}`)).json;
  assertEquals((await ask(nodes.url("C"), "PUT", `session/destroy/${Session}?token=${TOKEN}`)).json, true);
  await standby.becomes("active");
  await secrets.write(standby);
  await secrets.verify(standby);
}

/** What the guide says about a full store, long paths, and the loss of the node that the active server talks to. */
export async function vaultOutages(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const [nodes, active, standby] = await deploy(stack, "--master");
  const secrets = new Secrets(100);
  await secrets.write(active, 0.5);
  await nodes.setQuota("50kB");
  await assertRejects(() => secrets.write(active), Error, "raise the quota with `paxos quota SIZE`");
  await nodes.setQuota("256MB");
  await secrets.write(active);

  const writeNested = (segments: number) =>
    active.request("POST", `secret/data${"/12345678".repeat(segments)}`, { data: { password: "" } });
  assertEquals([(await writeNested(13)).status, (await writeNested(14)).status], [200, 500]);
  await active.call("DELETE", `secret/metadata${"/12345678".repeat(13)}`);

  await nodes.kill("A");
  assertEquals((await active.request("POST", "secret/data/refused", { data: { password: "" } })).status, 500);
  await until("the active server steps down", async () => await active.role() !== "active");
  assertEquals(await standby.role(), "standby", "the two servers are never active together");
  await standby.becomes("active");
  await secrets.verify(standby);

  // The old server is still unsealed, and forwards requests.
  await nodes.start("A");
  await active.becomes("standby");
  await until("the old server finds the new one", () => active.call("GET", "secret/config"));
  await secrets.verify(active);
}
