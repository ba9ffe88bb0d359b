// Real processes that are killed while a wiped node receives the store.
import { dirname } from "../../../src/system/platform/paths.ts";
import { segmentNames } from "../../../src/node/replica/log/segment.ts";
import { withContents } from "../../../src/node/replica/log/change_log.ts";
import { readState } from "../../../src/system/storage/saved_state.ts";
import { segmentDirectory, SegmentStore } from "../../../src/system/storage/segment_files.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { Cluster } from "../../support/cluster.ts";
import { until } from "../../support/until.ts";

const KEYS = 16;
const VALUE_BYTES = 410_000;
const WAIT_MS = 60_000;

longTest("a transfer survives kill -9 of its receiver and of its donor, and leaves no remains", async () => {
  await using cluster = await Cluster.create();
  await cluster.start();
  await cluster.founded();
  await cluster.until("C", "the store has a quota", ({ usage }) => usage?.quota !== undefined, WAIT_MS);
  for (let index = 0; index < KEYS; index++) {
    const written = await cluster.client.kv.put(`k${index}`, "v".repeat(VALUE_BYTES), { timeoutMs: WAIT_MS });
    assertEquals(written.outcome, "chosen");
  }
  const path = cluster.stateFile("C");
  const directory = () => segmentDirectory(path, readState(path)!.state.memory);
  const files = () => [...Deno.readDirSync(directory())].map(({ name }) => name).sort();
  await cluster.kill(["C"]);
  cluster.wipe("C");

  /** Starts C, and returns its donor once it has some of the keys and a segment. */
  const startReceiving = async () => {
    await cluster.start("C");
    let donor = "";
    await cluster.until("C", "it has some keys", ({ transfer }) => {
      donor = transfer?.from ?? "";
      const hasDirectory = [...Deno.readDirSync(dirname(path))].some(({ name }) => /^C\..*\.log$/.test(name));
      return (transfer?.keys ?? 0) > 2 && hasDirectory && files().length > 0;
    }, WAIT_MS);
    return donor;
  };
  await startReceiving();
  await cluster.kill(["C"]);
  assertEquals(readState(path)!.state.log, undefined, "the transfer was not finished");
  // The next transfer would overwrite segments with the usual names.
  Deno.writeTextFileSync(`${directory()}/9-00000000.json.tmp`, "");

  await cluster.kill([await startReceiving()]);
  await cluster.until("C", "it has the store", ({ transfer, usage }) => !transfer && usage?.keys === KEYS, WAIT_MS);
  // A shutdown skips its save while segments are being written, so the store must be saved before.
  await until("C has saved the store", () => readState(path)!.state.log !== undefined, { timeoutMs: WAIT_MS });
  await cluster.kill(["C"], "SIGTERM");
  const { state } = readState(path)!;
  assertEquals(withContents(state, new SegmentStore(path)).snapshot.digest?.keys, KEYS);
  assertEquals(files(), segmentNames(state.log!).map((name) => `${name}.json`));
  assert(state.log!.next > 1);
});
