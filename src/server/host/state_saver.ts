import { Journal, JournalLost, type LoggedNode } from "../../node/log/journal.ts";
import { type NodeState, type Owner, sameState } from "../../node/node_state.ts";
import { asError } from "../../system/platform/errors.ts";
import { LogStore } from "../../system/storage/log_store.ts";
import type { StateStore } from "../../system/storage/state_store.ts";
import { PROTOCOL_VERSION } from "../../store/protocol_version.ts";

/** Saves the state of a node in its journal, and keeps its files intact. */
export class StateSaver {
  readonly journal: Journal;
  readonly files: LogStore;
  /** Resolves if a write fails while no save waits for it. The node must then stop. */
  readonly failed: Promise<Error>;
  readonly #fail: (error: Error) => void;
  /** Called between steps, after the free space on a nearly full disk has changed. */
  spaceChanged: () => void = () => {};
  #isSpaceChangeQueued = false;
  /** The state that the previous release has saved, as long as its files are unchanged. */
  #original: NodeState | null = null;
  /** The damaged file that was last reported. */
  #damagedPath: string | null = null;

  /** Takes over the store, which `close` closes. */
  constructor(
    private readonly node: LoggedNode & { save(): NodeState },
    readonly store: StateStore,
    readonly owner: Owner,
    private readonly warn: (text: string) => void,
  ) {
    ({ promise: this.failed, resolve: this.#fail } = Promise.withResolvers<Error>());
    const files = this.files = new LogStore(store, owner);
    this.journal = new Journal(node, files, this.#fail);
    files.reserveDescriptor();
    files.foundDamage = (path) => this.#repair(path);
    files.spaceChanged = () => this.#queueSpaceChange();
    // Until the server takes over, nothing else catches a failure of what follows a background write.
    files.resume = (run) => {
      try {
        run();
      } catch (error) {
        this.#fail(asError(error));
      }
    };
    files.reserveReleased = () => {
      warn(
        `the disk of ${store.path} is full, so node ${owner.name} has deleted its reserve file to go on; ` +
          "free disk space now, because the node stops if the disk fills again",
      );
      files.savesSpace = true;
      this.#queueSpaceChange();
    };
  }

  /** Returns the last saved state with its keys. Throws `StateDamage`. */
  load(checkpoint: NodeState): NodeState {
    const state = this.journal.load(checkpoint);
    if (state.snapshot.version < PROTOCOL_VERSION) this.#original = state;
    return state;
  }

  /**
   * Saves the state that the node has just returned. The files of the previous release are converted only once the node
   * has something to remember, which takes a majority of upgraded nodes. Until then it can go back.
   */
  save(state: NodeState, done: (error: Error | null) => void): void {
    if (this.#original !== null && addsNothing(state, this.#original)) return done(null);
    this.#original = null;
    this.journal.save(state, (error) => error instanceof JournalLost ? this.save(this.node.save(), done) : done(error));
  }

  /** A save may be in progress and may delete many segments, so this reports one change after it has returned. */
  #queueSpaceChange(): void {
    if (this.#isSpaceChangeQueued) return;
    this.#isSpaceChangeQueued = true;
    queueMicrotask(() => {
      this.#isSpaceChangeQueued = false;
      this.spaceChanged();
    });
  }

  /**
   * Returns a notice for each log directory of another state file. These are never deleted: the operator may have kept
   * that file.
   */
  notices(): string[] {
    return this.files.usedDirectories(this.journal.directory).map((path) =>
      `${path} holds the keys of an earlier state file of node ${this.owner.name}, and is not in use: ` +
      "delete it unless you have kept that file"
    );
  }

  /**
   * Checks a bounded part of the files, and begins a checkpoint if one is due, which replaces any that is damaged.
   * Throws a `StateError` if the state file or its directory is gone.
   */
  maintain(): void {
    if (this.store.looksIntact()) this.files.check();
    else this.#repair(this.store.path);
    if (this.journal.isCheckpointDue) this.save(this.node.save(), (error) => error && this.#fail(error));
  }

  #repair(path: string): void {
    if (path !== this.#damagedPath) {
      this.warn(`${path} is damaged, so node ${this.owner.name} writes its files again from memory; check its disk`);
    }
    this.#damagedPath = path;
    this.journal.repair();
  }

  /** Saves the node's present state. Call it while no effect loop runs. */
  saveAtStartup(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.failed.then(reject);
      this.save(this.node.save(), (error) => error === null ? resolve() : reject(error));
    });
  }

  /** Saves the node's last state, unless that would have to wait. The peers know everything that is unsaved. */
  saveAtShutdown(): void {
    this.save(this.node.save(), () => {});
    this.journal.stop();
  }

  /** Releases the lock once nothing writes any more. */
  async close(): Promise<void> {
    this.journal.stop();
    await this.files.close();
    this.store.close();
  }
}

/** Returns whether a node that restarted from `saved` would keep every promise of `state`. */
function addsNothing(state: NodeState, saved: NodeState): boolean {
  const leaseWindowMs = Math.max(state.leaseWindowMs, saved.leaseWindowMs);
  return sameState({ ...state, snapshot: saved.snapshot, leaseWindowMs }, saved);
}
