// Real processes that are killed while a wiped node receives the store.
import type { StatusResult } from "../../../src/client/client.ts";
import { readState } from "../../../src/system/storage/saved_state.ts";
import { LogDirectories, logDirectory } from "../../../src/system/storage/log_directory.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { Cluster } from "../../support/cluster.ts";
import { until } from "../../support/until.ts";
import { readJournals } from "../../../src/node/log/replay.ts";
import { savedContents } from "../../support/saved_state.ts";

/** A smaller store would save little, and leave less time in which to interrupt its transfer. */
const KEYS = 16;
const VALUE_BYTES = 410_000;
const WAIT_MS = 60_000;
const MAX_ATTEMPTS = 10;

const hasStore = ({ transfer, usage }: StatusResult) => !transfer && usage?.keys === KEYS;

longTest("a transfer survives kill -9 of its receiver and of its sender, and leaves no files behind", async () => {
  await using cluster = await Cluster.create();
  await cluster.start();
  await cluster.founded();
  for (let index = 0; index < KEYS; index++) {
    const written = await cluster.client.kv.put(`k${index}`, "v".repeat(VALUE_BYTES), { timeoutMs: WAIT_MS });
    assertEquals(written.outcome, "chosen");
  }
  const path = cluster.stateFile("C");
  const directory = () => logDirectory(path, readState(path)!.state.memory);
  const files = () => [...Deno.readDirSync(directory())].map(({ name }) => name).sort();

  /** Starts C, and returns its donor once it has some of the keys; `undefined` if it has all by then. */
  const startReceiving = async () => {
    await cluster.start("C");
    let donor: string | undefined;
    await cluster.until("C", "it has some keys", (status) => {
      donor = status.transfer?.from;
      return hasStore(status) || (status.transfer?.keys ?? 0) > 2;
    }, WAIT_MS);
    return donor;
  };

  /** Returns false if a transfer has finished before its kill, as it may on a busy host. */
  const killReceiverThenDonor = async () => {
    await cluster.kill(["C"]);
    cluster.wipe("C");
    if (await startReceiving() === undefined) return false;
    await cluster.kill(["C"]);
    const { state } = readState(path)!;
    if (state.snapshot.digest?.keys !== 0) {
      assertEquals(savedContents(path).rows.size, KEYS, "a part was saved");
      return false;
    }
    // The next transfer would overwrite segments with the usual names.
    Deno.writeTextFileSync(`${directory()}/9-00000000.json.tmp`, "");

    const donor = await startReceiving();
    if (donor === undefined) return false;
    await cluster.kill([donor]);
    if ((await cluster.client.status("C", { timeoutMs: WAIT_MS }))?.transfer) return true;
    await cluster.start(donor);
    return false;
  };

  for (let attempt = 1; !await killReceiverThenDonor(); attempt++) {
    assert(attempt < MAX_ATTEMPTS, "no attempt has interrupted both transfers");
  }
  await cluster.until("C", "it has the store", hasStore, WAIT_MS);
  // A shutdown skips its save while segments are being written, so the store must be saved before.
  await until("C has saved the store", () => readState(path)!.state.snapshot.digest?.keys === KEYS, {
    timeoutMs: WAIT_MS,
  });
  await cluster.kill(["C"], "SIGTERM");
  const { checkpoint } = readState(path)!;
  assertEquals(savedContents(path).rows.size, KEYS);
  assertEquals(files(), readJournals(checkpoint, new LogDirectories(path)).names.map((name) => `${name}.json`).sort());
  assert(checkpoint.log!.next > 1);
});
