// Drives the real storage code like a server does, with tiny segments and without the protocol.
import type { LoggedNode } from "../../../src/node/log/change_log.ts";
import type { NodeState } from "../../../src/node/node_state.ts";
import { DEFAULT_SIZES, type Sizes } from "../../../src/node/sizes.ts";
import { Stage } from "../../../src/node/replication/transfer/stage.ts";
import { StateSaver } from "../../../src/server/host/state_saver.ts";
import { ChainState } from "../../../src/store/chain_state.ts";
import type { Draft } from "../../../src/common/draft.ts";
import type { Entry } from "../../../src/store/entry.ts";
import { Members } from "../../../src/store/members.ts";
import { MISSING, type Summary } from "../../../src/store/snapshot.ts";
import type { Step } from "../../../src/store/steps.ts";
import type { Machine } from "../../../src/system/storage/atomic_file.ts";
import { StateStore } from "../../../src/system/storage/state_store.ts";
import type { CrashDisk } from "./crash_disk.ts";
import { BASE, OWNER } from "./sample_state.ts";
import { assertApplied, entryOf } from "../../support/operations.ts";

export const PATH = "state/A.json";
export { OWNER };
const KEYS = ["a", "b", "c", "d", "e", "f", "g", "h", "é", "\ud800", "\uffff", "😀"];

export class LoggedHost {
  readonly state = new ChainState(new Members([["A", "A"]]));
  readonly sizes: Draft<Sizes> = { ...DEFAULT_SIZES, segment: 350, tail: 1400, kept: 1000 };
  readonly transfer: { stage: Stage | null } = { stage: null };
  readonly replication = { transfer: this.transfer };
  readonly membership = { voter: { storageId: BASE.memory } };
  readonly saver: StateSaver;
  readonly store: StateStore;
  instanceNumber = BASE.instanceNumber;
  acceptor = BASE.acceptor;
  /** What a restart may find: the last acknowledged state, and the one being saved. */
  allowed: readonly (string | null)[];
  #failure: Error | null = null;

  constructor(readonly disk: CrashDisk, allowed: readonly (string | null)[] = [null], os: Machine["os"] = "linux") {
    this.allowed = allowed;
    this.state.restore(BASE.snapshot);
    this.store = StateStore.open(PATH, { files: disk, os });
    this.saver = new StateSaver(this as unknown as LoggedNode & LoggedHost, this.store, OWNER);
  }

  save(): NodeState {
    return { ...BASE, instanceNumber: this.instanceNumber, acceptor: this.acceptor, snapshot: this.state.summary() };
  }

  /** Everything that must survive, including all keys. */
  get text(): string {
    return JSON.stringify({ ...this.save(), snapshot: this.state.save(), digest: this.state.contents?.digest });
  }

  /** Returns `text` as it was loaded; `null` without a state file. */
  load(joins = false): string | null {
    const saved = this.saver.load(joins);
    if (saved === null) return null;
    this.state.restore(saved.snapshot);
    ({ instanceNumber: this.instanceNumber, acceptor: this.acceptor } = saved);
    return this.text;
  }

  /** Rejects with the error that would stop the node. */
  async commit(): Promise<void> {
    if (this.#failure !== null) throw this.#failure;
    const { text } = this;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.allowed = [...this.allowed, text];
    this.saver.failed = (error) => this.#failure = error;
    this.saver.changeLog.save(this.save(), (error) => {
      if (error !== null) return reject(error);
      this.allowed = [text];
      resolve();
    });
    await promise;
    await this.disk.pause(25);
  }

  apply(entry: Entry): void {
    for (const result of this.state.apply(entry, this.instanceNumber++)) assertApplied(result);
  }

  /** Writes or deletes a few keys, some with a lease. */
  change(): void {
    const { random } = this.disk;
    const pick = () => KEYS[Math.floor(random() * KEYS.length)]!;
    const session = [0, "s", this.instanceNumber] as const;
    const value = `v${this.instanceNumber}`;
    const steps: Step[] = [{ op: "set", key: pick(), value }, { op: "set", key: pick(), value }];
    if (random() < 0.4) steps.push({ op: "delete", key: pick() });
    if (random() < 0.2) {
      steps.push({ op: "grant", lease: value, ttlMs: 1000 }, { op: "set", key: pick(), value, lease: value });
    }
    this.apply(entryOf({ value: null, steps, session }));
  }

  /** Votes for a value of this size, which fills the slots of the state file. */
  accept(bytes: number): void {
    const id = { number: this.instanceNumber, node: "A" };
    const acceptedValue = entryOf({ value: String(this.instanceNumber).padEnd(bytes, "x"), session: [0, "t", 1] });
    this.acceptor = { promisedId: id, acceptedId: id, acceptedValue };
  }

  /** Receives another store in pages while the donor changes it, and installs it unless the transfer is abandoned. */
  async receive(isAbandoned: boolean): Promise<void> {
    const donor = new LoggedHost(this.disk.afterKill());
    donor.state.restore(this.state.save());
    donor.instanceNumber = this.instanceNumber;
    for (let count = 0; count < 5; count++) donor.change();
    const stage = this.transfer.stage = new Stage("first", null);
    const contents = donor.state.contents!;
    while (stage.cursor !== null) {
      donor.change();
      const since = stage.upTo ?? donor.instanceNumber;
      const changes = [...contents.history.since(since)].map(([record]) => record);
      stage.add({ since, upTo: donor.instanceNumber, changes, page: contents.page(stage.cursor, 500)[0] }, null);
      this.saver.changeLog.advance();
      await this.commit();
    }
    this.transfer.stage = null;
    if (!isAbandoned) {
      this.state.restore({ ...donor.state.summary(), [MISSING]: stage.contents } as Summary);
      this.instanceNumber = donor.instanceNumber;
    }
    await this.commit();
  }
}
