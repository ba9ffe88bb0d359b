import { ChangeLog, type LoggedNode } from "../../node/log/change_log.ts";
import type { NodeState, Owner } from "../../node/node_state.ts";
import type { Store } from "../../node/ports.ts";
import { savedState } from "../../system/storage/saved_state.ts";
import { SegmentStore } from "../../system/storage/segment_files.ts";
import type { StateStore } from "../../system/storage/state_store.ts";
import { asError } from "../../system/platform/errors.ts";

/** Saves the state of a node in its state file and its segments. */
export class StateSaver {
  readonly changeLog: ChangeLog;
  readonly segments: SegmentStore;
  /** Runs what follows a background write, which may be a step of the node. */
  resume: (run: () => void) => void = (run) => run();
  /** Called if a background write fails while no save waits for it. */
  failed: (error: Error) => void = () => {};
  /** Called between steps, after the free space on a nearly full disk has changed. */
  spaceChanged: () => void = () => {};
  #isSpaceChangeQueued = false;

  /** Takes over the store, which `close` closes. */
  constructor(
    private readonly node: LoggedNode & { save(): NodeState },
    private readonly store: StateStore,
    private readonly owner: Owner,
  ) {
    const segments = this.segments = new SegmentStore(store.path, store.machine);
    const stateFile: Store = {
      save(state, done) {
        try {
          store.saveState(state, owner);
        } catch (error) {
          return done(asError(error));
        }
        done(null);
      },
    };
    this.changeLog = new ChangeLog(node, stateFile, {
      read: (...given) => segments.read(...given),
      remove: (...given) => {
        segments.remove(...given);
        if (store.savesSpace) this.#queueSpaceChange();
      },
      list: (directory) => segments.list(directory),
      keepOnly: (...given) => segments.keepOnly(...given),
      write: (directory, name, segment, done) =>
        segments.write(directory, name, segment, (error) => {
          if (store.savesSpace && error === null) this.#queueSpaceChange();
          this.resume(() => done(error));
        }),
    }, (error) => this.failed(error));
  }

  /**
   * Returns the saved state with its keys; `null` if the node starts from nothing. Throws a `ReportedError` if it
   * cannot be used.
   */
  load(joins: boolean): NodeState | null {
    this.segments.reserveDescriptor();
    return savedState(this.store, this.owner, joins, this.changeLog);
  }

  /** Reports each release of the reserve file from now on. */
  watchReserve(warn: (text: string) => void): void {
    this.store.reserveReleased = this.segments.reserveReleased = () => {
      warn(
        `the disk of ${this.store.path} is full, so node ${this.owner.name} has deleted its reserve file to go on; ` +
          "free disk space now, because the node stops if the disk fills again",
      );
      this.store.savesSpace = true;
      this.#queueSpaceChange();
    };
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
   * Returns a notice for each segment directory of another state file. These are never deleted: the operator may have
   * kept that file.
   */
  notices(): string[] {
    return this.segments.otherDirectories(this.changeLog.directory).map((path) =>
      `${path} holds the keys of an earlier state file of node ${this.owner.name}, and is not in use: ` +
      "delete it unless you have kept that file"
    );
  }

  /** Checks a bounded part of the files. Throws a `StateError` if the node could not start from them. */
  verify(): void {
    this.store.verify();
    this.segments.verify();
  }

  /** Saves the node's present state. Call it while no effect loop runs. */
  saveAtStartup(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.failed = reject;
      this.changeLog.save(this.node.save(), (error) => error === null ? resolve() : reject(error));
    });
  }

  /**
   * Saves the node's last state, or throws. Skips the save if it would have to wait, because the peers know everything
   * that is unsaved.
   */
  saveAtShutdown(): void {
    if (!this.changeLog.isReady) return;
    this.changeLog.save(this.node.save(), (error) => {
      this.changeLog.stop();
      if (error !== null) throw error;
    });
  }

  /** Releases the lock once nothing writes any more. */
  async close(): Promise<void> {
    this.changeLog.stop();
    await this.segments.close();
    await this.store.idle();
    this.store.close();
  }
}
