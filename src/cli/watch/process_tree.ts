import { signalChild } from "../shared/child.ts";
import { signalProcess } from "../shared/process_group.ts";
import { listProcesses } from "./process_list.ts";

/** Ctrl+C ends a shell at once, and its background steps lose their parent, so they must be known beforehand. */
const SCAN_MS = 500;
/** A process that cannot be paused may keep starting others. */
const MAX_PAUSE_ROUNDS = 10;

/** A child and its descendants, as far as they are in this process's group or the child's. Without a list of processes, it is only the child. */
export class ProcessTree implements AsyncDisposable {
  #pids: ReadonlySet<number>;
  readonly #timer = setInterval(() => this.#scan(), SCAN_MS);

  constructor(private readonly child: Deno.ChildProcess) {
    this.#pids = new Set([child.pid]);
  }

  /** Returns whether any of the processes is left. The signal 0 only checks that. */
  signal(signal: Deno.Signal | 0): boolean {
    if (!this.#scan()) return signalChild(this.child, signal);
    // A shell that kept running could start its next step between the scan and the signal.
    const paused = new Set<number>();
    for (let round = 0; signal !== 0 && round < MAX_PAUSE_ROUNDS && !this.#pids.isSubsetOf(paused); round++) {
      for (const pid of this.#pids) {
        signalProcess(pid, "SIGSTOP");
        paused.add(pid);
      }
      this.#scan();
    }
    // The child may have left the group.
    const steps = [...this.#pids].filter((pid) => pid !== this.child.pid);
    const reached = [signalChild(this.child, signal), ...steps.map((pid) => signalProcess(pid, signal))];
    for (const pid of paused) signalProcess(pid, "SIGCONT");
    return reached.includes(true);
  }

  [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    return Promise.resolve();
  }

  /** Adds new descendants, and forgets those that have ended, whose IDs may be reused. Returns `false` if processes cannot be listed. */
  #scan(): boolean {
    const processes = listProcesses();
    const own = processes.find(({ pid }) => pid === Deno.pid);
    if (own === undefined) return false;
    const inGroup = (id: number) => new Set(processes.filter(({ group }) => group === id).map(({ pid }) => pid));
    const [shared, led] = [inGroup(own.group), inGroup(this.child.pid)];
    const family = shared.intersection(this.#pids).union(led);
    // The loop also visits what it adds. A step's parent may have left the group.
    for (const known of family) for (const { pid, parent } of processes) if (parent === known) family.add(pid);
    this.#pids = family.intersection(shared).union(led);
    return true;
  }
}
