import type { ListedProcess } from "./process_list.ts";

/** Process IDs with their start times; `null` until the process has been listed. */
export type KnownProcesses = readonly (readonly [pid: number, started: number | null])[];

/**
 * Decides which listed processes descend from some known ones, without I/O. Parents alone do not tell, since orphans
 * get a new one. So it remembers what it has found, and includes each process group and session that one of those
 * created.
 */
export class Lineage {
  readonly #known: Map<number, number | null>;

  constructor(known: KnownProcesses) {
    this.#known = new Map(known);
  }

  get known(): KnownProcesses {
    return [...this.#known];
  }

  has(pid: number): boolean {
    return this.#known.has(pid);
  }

  add(pid: number): void {
    this.#known.set(pid, null);
  }

  /**
   * Returns the known processes and their descendants. A reported process becomes known only if it is listed, because
   * the ID of one that has ended may now name an unrelated session.
   */
  select(listed: readonly ListedProcess[], reported: KnownProcesses = []): ListedProcess[] {
    const reportedStarts = new Map(reported);
    const related = new Map<number, ListedProcess[]>();
    for (const process of listed) {
      const { pid, parent, group, session, started } = process;
      for (const id of new Set([pid, parent, group, session])) {
        if (!related.get(id)?.push(process)) related.set(id, [process]);
      }
      if ((this.#known.get(pid) ?? started) !== started) this.#known.delete(pid);
      if (reportedStarts.get(pid) === started) this.#known.set(pid, started);
    }
    const found = new Set<ListedProcess>();
    // The loop also visits what it adds.
    for (const id of this.#known.keys()) {
      // The system reuses an ID once no process, group or session has it.
      if (!related.has(id)) this.#known.delete(id);
      for (const process of related.get(id) ?? []) {
        found.add(process);
        this.#known.set(process.pid, process.started);
      }
    }
    return [...found];
  }
}

/**
 * Returns the processes of orphaned sessions. A session is not orphaned if the parent of its leader is in the list too.
 */
export function inOrphanedSessions(processes: readonly ListedProcess[]): ListedProcess[] {
  const pids = new Set(processes.map(({ pid }) => pid));
  const leaders = processes.filter(({ pid, parent, session }) => pid === session && pids.has(parent));
  const managed = new Set(leaders.map(({ pid }) => pid));
  return processes.filter(({ session }) => !managed.has(session));
}
