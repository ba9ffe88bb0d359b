// Drives the real storage code like a server does, with tiny files and without the protocol.
import type { LoggedNode } from "../../../src/node/log/journal.ts";
import type { NodeState, Owner } from "../../../src/node/node_state.ts";
import { DEFAULT_SIZES, type Sizes } from "../../../src/node/sizes.ts";
import { StateSaver } from "../../../src/server/host/state_saver.ts";
import { ChainState } from "../../../src/store/chain_state.ts";
import type { Draft } from "../../../src/common/draft.ts";
import type { Entry } from "../../../src/store/entry.ts";
import { Members } from "../../../src/store/members.ts";
import { MISSING, type Summary } from "../../../src/store/snapshot.ts";
import type { Step } from "../../../src/store/steps.ts";
import type { Machine } from "../../../src/system/storage/atomic_file.ts";
import { readCheckpoint } from "../../../src/system/storage/legacy/border.ts";
import { decodeStoredFile } from "../../../src/system/storage/legacy/stored_file.ts";
import { ignoreErrors } from "../../../src/system/platform/errors.ts";
import { StateStore } from "../../../src/system/storage/state_store.ts";
import type { CrashDisk } from "./crash_disk.ts";
import { BASE, OWNER } from "./sample_state.ts";
import { assertApplied, entryOf } from "../../support/operations.ts";

export const PATH = "state/A.json";
export { OWNER };
const KEYS = ["a", "b", "c", "d", "e", "f", "g", "h", "é", "\ud800", "\uffff", "😀"];

export class LoggedHost {
  readonly state = new ChainState(new Members([]));
  readonly sizes: Draft<Sizes> = { ...DEFAULT_SIZES, segment: 350, journal: 40_000 };
  readonly membership = { voter: { storageId: BASE.memory } };
  readonly saver: StateSaver;
  readonly store: StateStore;
  readonly owner: Owner;
  readonly warnings: string[] = [];
  instanceNumber = BASE.instanceNumber;
  acceptor = BASE.acceptor;
  /** Further fields of the state, as a strategy adds them. */
  fields: object = {};
  /** What a restart may find: the last acknowledged state, and the one being saved. */
  allowed: readonly (string | null)[];
  #failure: Error | null = null;

  constructor(readonly disk: CrashDisk, allowed: readonly (string | null)[] = [null], os: Machine["os"] = "linux") {
    this.allowed = allowed;
    this.state.restore(BASE.snapshot);
    this.store = StateStore.open(PATH, { files: disk, os });
    const stored = disk.files.includes(PATH) && ignoreErrors(() => decodeStoredFile(disk.readFileSync(PATH)));
    this.owner = stored ? stored.owner : OWNER;
    const node = this as unknown as LoggedNode & LoggedHost;
    this.saver = new StateSaver(node, this.store, this.owner, (text) => this.warnings.push(text));
  }

  /** Adds two members, so that the node writes only one copy. */
  withPeers(): this {
    const members = ["A", "B", "C"].map((name) => ({ name, address: name, memory: `${name}0`, since: 0 }));
    this.state.restore({ ...BASE.snapshot, members: { members, removed: [] } });
    return this;
  }

  save(): NodeState {
    const { instanceNumber, acceptor } = this;
    return { ...BASE, ...this.fields, instanceNumber, acceptor, snapshot: this.state.summary() };
  }

  /** Everything that must survive, including all keys. */
  get text(): string {
    return JSON.stringify({ ...this.save(), snapshot: this.state.save(), digest: this.state.contents.digest });
  }

  /** Returns `text` as it was loaded; `null` without a state file. */
  load(): string | null {
    const checkpoint = readCheckpoint(this.store, this.owner);
    if (checkpoint === null) return null;
    const { snapshot, instanceNumber, acceptor, ...fields } = this.saver.load(checkpoint);
    this.state.restore(snapshot);
    this.membership.voter.storageId = fields.memory;
    Object.assign(this, { instanceNumber, acceptor, fields });
    return this.text;
  }

  /** Rejects with the error that would stop the node. */
  async commit(): Promise<void> {
    if (this.#failure !== null) throw this.#failure;
    const { text } = this;
    this.allowed = [...this.allowed, text];
    await new Promise<void>((resolve, reject) => {
      this.saver.failed.then((error) => reject(this.#failure = error));
      this.saver.save(this.save(), (error) => {
        if (error !== null) return reject(error);
        this.allowed = [text];
        resolve();
      });
    });
    await this.disk.pause(25);
  }

  apply(entry: Entry): void {
    for (const result of this.state.apply(entry, this.instanceNumber++)) assertApplied(result);
    this.acceptor = { ...this.acceptor, acceptedId: null, acceptedValue: null };
  }

  /** Returns an entry that writes or deletes a few keys, some with a lease. */
  nextEntry(bytes = 0): Entry {
    const { random } = this.disk;
    const pick = () => KEYS[Math.floor(random() * KEYS.length)]!;
    const session = [0, "s", this.instanceNumber] as const;
    const value = `v${this.instanceNumber}`;
    const steps: Step[] = [{ op: "set", key: pick(), value: value.padEnd(bytes, "é") }, {
      op: "set",
      key: pick(),
      value,
    }];
    if (random() < 0.4) steps.push({ op: "delete", key: pick() });
    if (random() < 0.2) {
      steps.push({ op: "grant", lease: value, ttlMs: 1000 }, { op: "set", key: pick(), value, lease: value });
    }
    return entryOf({ value: null, steps, session });
  }

  change(): void {
    this.apply(this.nextEntry());
  }

  /** Learns that its last vote was chosen, and votes in the next instance. */
  vote(entry?: Entry, bytes = 0): void {
    if (this.acceptor.acceptedValue !== null) this.apply(this.acceptor.acceptedValue);
    const id = { number: this.instanceNumber, node: "A" };
    this.acceptor = { promisedId: id, acceptedId: id, acceptedValue: entry ?? this.nextEntry(bytes) };
  }

  /** Votes and saves this many times. */
  async votes(count: number, bytes = 0): Promise<void> {
    for (; count > 0; count--) {
      this.vote(undefined, bytes);
      await this.commit();
    }
  }

  /** Installs the snapshot of a peer that is some instances ahead, with its changes or with a new store. */
  catchUp(instances: number, by: "changes" | "store"): void {
    const donor = new LoggedHost(this.disk.afterKill());
    donor.state.restore(this.state.save());
    donor.instanceNumber = this.instanceNumber;
    for (let count = 0; count < instances; count++) donor.change();
    const { contents } = donor.state;
    const missing = by === "store" ? contents : [...contents.history.since(0)].map(([record]) => record);
    this.state.restore({ ...donor.state.summary(), [MISSING]: missing } as Summary);
    this.instanceNumber = donor.instanceNumber;
    this.acceptor = { ...this.acceptor, acceptedId: null, acceptedValue: null };
  }
}
