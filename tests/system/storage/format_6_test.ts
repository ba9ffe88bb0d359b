// The directory format_6 has the files of a running node, from the first commit with that format. Never write them
// again: the entries in their journal must have the same effect in every later release.
import { ChainState } from "../../../src/store/chain_state.ts";
import { Members } from "../../../src/store/members.ts";
import { assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { loadSaved } from "../../support/saved_state.ts";

systemTest("the first checkpoint and journal of format 6 open with all keys, leases and history", () => {
  const { snapshot, instanceNumber } = loadSaved(`${import.meta.dirname}/format_6/C.json`);
  const state = new ChainState(new Members([]));
  state.restore(snapshot);
  const { rows, leases, history } = state.store;
  assertEquals(rows.list.filter(([key]) => !key.startsWith("_machine/.")).map(([key, value]) => [key, value]), [
    ["_machine/", '{"name":"shop","version":1}'],
    ["_machine/items/chair", "2"],
    ["_machine/items/desk", "6"],
    ["binary", "AP8="],
    ...[1, 2, 3, 4].map((number) => [`early/${number}`, `v${number}`]),
    ["expiring", "soon"],
    ["last", "one"],
    ["missed", "by C"],
    ["plain", "set"],
    ['é"\n', "😀\n"],
  ]);
  assertEquals(leases.list.map(({ ttlMs, result }) => result?.length ?? ttlMs).sort(), [3002, 3_600_000]);
  assertEquals([state.quota, state.members.names, snapshot.runs?.name], [100_000_000, ["A", "B", "C"], "shop"]);
  const [last] = [...history.since(0)].at(-1)!;
  assertEquals([last[0], last[1]], [instanceNumber - 1, [rows.get("last")]]);
});
