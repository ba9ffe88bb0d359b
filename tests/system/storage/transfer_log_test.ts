// The log of a store that is being fetched takes space for that store, however many changes arrive meanwhile.
import { Stage } from "../../../src/node/replication/transfer/stage.ts";
import { MISSING, type Summary } from "../../../src/store/snapshot.ts";
import { assert, assertEquals } from "../../assert.ts";
import { randomFrom } from "../../sim/checkers/histories.ts";
import { CrashDisk } from "./crash_disk.ts";
import { LoggedHost } from "./logged_host.ts";
import { entryOf } from "../../support/operations.ts";

const KEYS = 100;
const PAGE_WEIGHT = 1000;

function emptyStore(): LoggedHost {
  const host = new LoggedHost(new CrashDisk(randomFrom(1)));
  return host;
}

function write(host: LoggedHost, key: string): void {
  host.apply(entryOf({ key, value: `v${host.instanceNumber}`, session: [0, "s", host.instanceNumber] }));
}

class Transfer {
  readonly host = emptyStore();
  readonly #donor = emptyStore();
  readonly #stage = new Stage("first", null);

  /** Returns a transfer that has received its first page. */
  static async begin(savesSpace = false): Promise<Transfer> {
    const transfer = new Transfer();
    transfer.host.sizes.savesSpace = savesSpace;
    await transfer.host.commit();
    for (let key = 0; key < KEYS; key++) write(transfer.#donor, `k${key}`);
    transfer.host.transfer.stage = transfer.#stage;
    await transfer.slice(0, true);
    return transfer;
  }

  get segments(): number {
    return this.host.disk.files.filter((path) => path.includes(".log/")).length;
  }

  /** Whether a log keeps the changes of the copy. */
  get isLogged(): boolean {
    return this.#stage.contents!.history.listener !== null;
  }

  get lacksOnePage(): boolean {
    return this.#donor.state.contents!.page(this.#stage.cursor!, PAGE_WEIGHT)[0].next === "";
  }

  async slice(changes: number, hasPage: boolean): Promise<void> {
    const donor = this.#donor;
    const stage = this.#stage;
    const contents = donor.state.contents!;
    const since = stage.upTo ?? donor.instanceNumber;
    for (; changes > 0; changes--) write(donor, "k0");
    stage.add({
      ...{ since, upTo: donor.instanceNumber, changes: [...contents.history.since(since)].map(([record]) => record) },
      ...(hasPage && { page: contents.page(stage.cursor!, PAGE_WEIGHT)[0] }),
    }, null);
    // A node installs the store with its last page.
    if (stage.cursor === null) return;
    this.host.saver.changeLog.advance();
    await this.host.saver.segments.idle();
  }

  /** Installs the store, checks that it survives a power cut, and returns the largest number of segments on the way. */
  async finish(changesPerPage = 0): Promise<number> {
    const { host } = this;
    let most = 0;
    host.disk.before = () => void (most = Math.max(most, this.segments));
    while (this.#stage.cursor !== null) await this.slice(changesPerPage, true);
    host.transfer.stage = null;
    host.state.restore({ ...this.#donor.state.summary(), [MISSING]: this.#stage.contents } as Summary);
    host.instanceNumber = this.#donor.instanceNumber;
    await host.commit();
    assertEquals(new LoggedHost(host.disk.afterPowerCut(0)).load(), host.text);
    return most;
  }
}

const segmentsOfStore = async () => await (await Transfer.begin()).finish();

Deno.test("however long a node trails the writes, a transfer takes little more space than its store", async () => {
  const needed = await segmentsOfStore();
  for (const slices of [1, 2, 3, 4, 5, 10, 80]) {
    const transfer = await Transfer.begin();
    while (!transfer.lacksOnePage) await transfer.slice(0, true);
    for (let count = 0; count < slices; count++) await transfer.slice(10, false);
    const segments = await transfer.finish();
    assert(segments <= 1.5 * needed, `${segments} segments for a store of ${needed}, after ${slices} slices`);
  }
});

Deno.test("a disk that becomes nearly full during a transfer drops the changes that it has logged", async () => {
  const transfer = await Transfer.begin();
  assert(transfer.isLogged);
  transfer.host.sizes.savesSpace = true;
  for (let slices = 0; slices < 40; slices++) await transfer.slice(2, false);
  assertEquals([transfer.segments, transfer.isLogged], [0, false]);
  await transfer.finish(20);
});

Deno.test("a disk that becomes nearly full during a quiet transfer keeps the pages that it has logged", async () => {
  const transfer = await Transfer.begin();
  await transfer.slice(0, true);
  const { segments } = transfer;
  transfer.host.sizes.savesSpace = true;
  await transfer.slice(1, true);
  assert(segments > 0 && transfer.segments > segments, `${segments}, then ${transfer.segments}`);
  await transfer.finish();
});

Deno.test("on a nearly full disk, a transfer does not log the changes that it receives", async () => {
  const transfer = await Transfer.begin(true);
  await transfer.slice(2, true);
  assertEquals([transfer.segments, transfer.isLogged], [0, false]);
  await transfer.finish(20);
});

Deno.test("on a nearly full disk, a node also replaces its own change log during a transfer", async () => {
  const transfer = await Transfer.begin();
  const { host } = transfer;
  host.sizes.savesSpace = true;
  for (let count = 0; count < 500; count++) write(host, "a");
  await host.commit();
  await host.saver.segments.idle();
  // A transfer's log with a lower generation would let the node's own pass for that of a newer state file.
  assertEquals([transfer.segments, transfer.isLogged], [1, false]);
  await transfer.finish();
});

Deno.test("the history of a replaced store drops its listener, which would keep all its keys in memory", async () => {
  const transfer = await Transfer.begin();
  const { history } = transfer.host.state.contents!;
  assert(history.listener !== null);
  await transfer.finish();
  assertEquals(history.listener, null);
});
