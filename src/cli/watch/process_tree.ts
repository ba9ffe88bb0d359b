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
    const group = processes.filter(({ group }) => group === own.group);
    const pids = new Set(group.map(({ pid }) => pid)).intersection(this.#pids);
    for (const { pid, group } of processes) if (group === this.child.pid) pids.add(pid);
    // The loop also visits what it adds.
    for (const known of pids) for (const { pid, parent } of group) if (parent === known) pids.add(pid);
    this.#pids = pids;
    return true;
  }
}
