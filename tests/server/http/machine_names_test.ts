// What a token with few rights learns about a state machine from the routes that any token may use.
import { RESTORES } from "../../../src/client/calls/writes.ts";
import type { StatusResult } from "../../../src/protocol/requests.ts";
import { withoutMachineNames } from "../../../src/server/http/access/machine_names.ts";
import { withoutValues } from "../../../src/server/http/event_feed.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../../assert.ts";
import { failOnce, Hall } from "../../machine/actions/hall.ts";
import { systemTest } from "../../permissions.ts";
import { until } from "../../support/until.ts";
import { startWithTokens } from "./token_cluster.ts";

const NAMES = /mail|hook|crash\b|seats|ballots|<img|a secret/;

systemTest("the status, the metrics and /rpc name only the calls and collections that a token may read", async () => {
  const rights = {
    notes: { read: ["_machine/notes/"] },
    timers: { read: ["_machine/.timers"] },
    all: { read: ["_machine/"] },
  };
  await using it = await startWithTokens(rights, { createMachine: () => new Hall() });
  const client = await it.servers.client();
  await client.connect(Hall).do("later", 0);
  await failOnce(client, "mail", 1);
  await failOnce(client, "hook", 2);
  const steps = [{ op: "set", key: "_machine/ballots/a", value: "1" }] as const;
  await client.kv.txn(steps, { [RESTORES]: true } as object);
  const seenBy = async (token: string): Promise<string> => {
    const routes = await Promise.all(["/status", "/metrics"].map((path) => it.ask(token, `GET ${path}`)));
    return JSON.stringify([routes, await (await it.library(token)).status("A", { reach: true })]);
  };
  await until("all is reported", async () => /calls of crash.*declare ballots/.test(await seenBy("all")));

  const partial = await seenBy("notes");
  assertEquals(NAMES.exec(partial), null);
  for (const text of ["2 actions are being retried", "1 action has failed", "does not declare a stored collection"]) {
    assertStringIncludes(partial, text);
  }
  const ofTimers = await seenBy("timers");
  assertMatch(ofTimers, /being retried \(hook\)/);
  assert(!ofTimers.includes("ballots"));
});

systemTest("the refusal of an unknown call lists no other calls in a cluster with a secret", async () => {
  const rights = { app: { write: ["_machine/commands/x", "_machine/queries/x"] } };
  await using it = await startWithTokens(rights, { secret: true, createMachine: () => new Hall() });
  for (const request of ["POST /commands/xyz", "GET /queries/xyz"]) {
    const { text } = await it.ask("app", request);
    assertStringIncludes(text, "of this machine");
    assert(!/later|echo/.test(text), text);
  }
});

Deno.test("a partial status has no names of indexes, migrating collections or calls", () => {
  const named = (code: string) => ({ code, text: "crash", next: "crash" });
  const status = {
    troubles: ["index_failed", "index_halted", "misfit_items", "unfit_file", "migration_halted"].map(named),
    refusals: ["busy_machine", "call_suspended", "fatal_call", "missing_command"].map(named),
    notices: ["unbound_calls", "unlisted_calls", "unversioned_timers"].map(named),
    timers: { names: ["crash"], waiting: [{ name: "mail", reason: "no_worker" }] },
    machine: {
      file: { indexes: { "seats.byGuest": 1 }, steps: [{ id: "2 each seats" }] },
      migration: { target: "seats", uses: ["ballots"] },
    },
  };
  assertEquals(NAMES.exec(JSON.stringify(withoutMachineNames(status as unknown as StatusResult, false))), null);
});

Deno.test("a redacted stream of events has no text of a notice, which may name a collection", () => {
  assertEquals(NAMES.exec(JSON.stringify(withoutValues("notice", { text: "does not declare ballots" }))), null);
});
