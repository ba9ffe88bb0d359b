// The directory ../format_5 has the files of a node of commit d26cd3b that was killed. Never write them again.
import { ChainState } from "../../../../src/store/chain_state.ts";
import { PROTOCOL_VERSION } from "../../../../src/store/protocol_version.ts";
import { Members } from "../../../../src/store/members.ts";
import { assertEquals } from "../../../assert.ts";
import { systemTest } from "../../../permissions.ts";
import { loadSaved } from "../../../support/saved_state.ts";

systemTest("the first state file and segment of format 5 open with all keys, leases and history", () => {
  const path = `${import.meta.dirname}/../format_5/A.json`;
  const { snapshot } = loadSaved(path);
  const state = new ChainState(new Members(new Map()));
  state.restore({ ...snapshot, version: PROTOCOL_VERSION });
  const { rows, leases, contents, history } = state.store!;
  const numbered = Array.from({ length: 1000 }, (_, index) => `k${index}`).filter((key) => !key.startsWith("k9"));
  assertEquals(rows.list.map(([key, value, , , , attributes]) => [key, value, attributes]), [
    ["binary", "AP8=", { binary: true, flags: "7" }],
    ...numbered.sort().map((key) => [key, "3", undefined]),
    ["last", "", undefined],
    ["lock", "mine", { lease: "held", lockIndex: 1 }],
    ['é\ud800"', "😀\n", undefined],
  ]);
  assertEquals([leases.get("held")?.ttlMs, [...contents.keysByLease.get("held")!]], [60_000, ["lock"]]);
  assertEquals([...history.since(0)].map(([[, changes]]) => changes.length), [1000, 1000, 1000, 1000, 111, 4, 1]);
});
