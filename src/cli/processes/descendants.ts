// Finds and stops everything that a command has started. Wrappers such as `timeout` and `su` leave its process group.
import { escapeForTerminal } from "../shared/escape.ts";
import type { Terminal } from "../shared/terminal.ts";
import { type KnownProcesses, Lineage } from "./lineage.ts";
import { isForbidden, signalGroup, signalProcess } from "./process_group.ts";
import { havingVariable, type ListedProcess, listProcesses } from "./process_list.ts";

/** How long processes may outlive their command before they get SIGKILL. */
export const GRACE_MS = 5000;
/** How long a process may take to end after SIGKILL before it is reported. */
const DYING_MS = 1000;
const POLL_MS = { least: 10, most: 500 } as const;
const SCAN_MS = { least: 500, most: 10_000 } as const;
/** The share of time that periodic scans may take. */
const SCAN_SHARE = 1 / 200;
/** A process that cannot be paused may keep starting others. */
const MAX_PAUSE_ROUNDS = 10;
const MAX_NAMES = 5;

/** All that another process needs to find the same descendants. */
export interface Origin {
  /** The command, or the leader of its session, and any descendants found so far. */
  readonly known: KnownProcesses;
  /** An environment variable that only this command and its descendants have. */
  readonly marker: string;
  /** Whether to leave out daemons: orphans in a session of their own. */
  readonly keepsDaemons: boolean;
  /** No descendant started before this time. The default is the start of this process. */
  readonly since?: number;
}

export interface DescendantsOptions extends Origin {
  readonly terminal: Pick<Terminal, "note">;
  /** Whether the command ran under a lease that has ended. */
  readonly hasLostLease?: () => boolean;
  /** Is told the origin whenever it may have changed, and is no descendant itself. */
  readonly killer?: { readonly pid: number | undefined; follow(origin: Origin): unknown };
}

/** The ID is part of the name, so that a nested command carries the markers of all its supervisors. */
export function markerFor(id: string): string {
  return `PAXOS_COMMAND_${id.replace(/\W/g, "").slice(-12)}`;
}

export function describeProcesses(processes: readonly ListedProcess[]): string {
  const names = processes.slice(0, MAX_NAMES).map(({ name, pid }) => `${name} (PID ${pid})`).join(", ");
  return escapeForTerminal(processes.length > MAX_NAMES ? `${names} and ${processes.length - MAX_NAMES} more` : names);
}

/** A command and its descendants, never including this process. Disposing of it leaves them running. */
export class Descendants implements Disposable {
  readonly #options: DescendantsOptions;
  readonly #lineage: Lineage;
  #since: number | undefined;
  #scanTimer: ReturnType<typeof setTimeout> | undefined;
  #reportTimer: ReturnType<typeof setTimeout> | undefined;
  #wasTerminated = false;
  readonly #reported: Set<string> = new Set();

  constructor(options: DescendantsOptions) {
    this.#options = options;
    this.#lineage = new Lineage(options.known);
    this.#since = options.since;
    if (!options.keepsDaemons) this.#scanAfter(SCAN_MS.least);
  }

  /** Returns those that are running. */
  list(): ListedProcess[] {
    return this.#find() ?? [];
  }

  /** Sends SIGTERM to all, but only once: many programs skip their clean-up on a second one. */
  terminate(): void {
    if (this.#wasTerminated) return;
    this.#wasTerminated = true;
    // Groups are signalled atomically, and need no pause, to which `su` and `sudo` react by suspending themselves.
    const isInSharedGroup = ({ group }: ListedProcess) => !this.#lineage.has(group);
    const found = this.#pause(isInSharedGroup);
    if (found === null) return this.#signalUnlisted("SIGTERM");
    const targets = new Set(found.map((process) => isInSharedGroup(process) ? process.pid : -process.group));
    for (const target of targets) signalProcess(target, "SIGTERM");
    for (const { pid } of found) signalProcess(pid, "SIGCONT");
    // `sudo` passes the signal on to processes that this user cannot reach, so give them time.
    const report = () => this.#reportSurvivors(this.list().filter(({ pid }) => isForbidden(pid)));
    this.#reportTimer = setTimeout(report, GRACE_MS);
  }

  /** Sends SIGKILL to all, and resolves only when none is left. Those that survive it are reported. */
  async kill(): Promise<void> {
    for (const startMs = performance.now();;) {
      const found = this.#pause(() => true);
      if (found === null) return this.#signalUnlisted("SIGKILL");
      if (found.length === 0) return;
      for (const { pid, group } of found) {
        if (group !== Deno.pid && this.#lineage.has(group)) signalGroup(group, "SIGKILL");
        signalProcess(pid, "SIGKILL");
      }
      await poll(startMs);
      if (performance.now() - startMs >= DYING_MS) this.#reportSurvivors(this.list());
    }
  }

  /** Ends what is left after the command's exit: SIGTERM unless that was sent before, then SIGKILL. */
  async stop(graceMs: number = GRACE_MS): Promise<void> {
    const startMs = performance.now();
    while ((this.#find()?.length ?? this.#unlistedTargets().length) > 0) {
      this.terminate();
      if (performance.now() - startMs >= graceMs) {
        await this.kill();
        if (this.#reported.size > 0) return;
        return this.#report(
          `killed what the command had left running: it did not end within ${graceMs / 1000} s of SIGTERM`,
        );
      }
      await poll(startMs);
    }
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#scanTimer);
    clearTimeout(this.#reportTimer);
  }

  /** A process without the marker, as under `su -`, must be seen before it loses its parent. */
  #scanAfter(delayMs: number): void {
    this.#scanTimer = setTimeout(() => {
      const startMs = performance.now();
      this.#scan(false);
      this.#scanAfter(clamp((performance.now() - startMs) / SCAN_SHARE, SCAN_MS));
    }, delayMs);
  }

  /** A scan is not atomic, and misses a process that forks and exits meanwhile, so an empty result is checked. */
  #find(): ListedProcess[] | null {
    const found = this.#scan(true);
    return found?.length ? found : this.#scan(true);
  }

  /** Returns `null` if processes cannot be listed. */
  #scan(looksForMarker: boolean): ListedProcess[] | null {
    const { marker, keepsDaemons, killer } = this.#options;
    const all = listProcesses();
    const own = all.find(({ pid }) => pid === Deno.pid);
    if (own === undefined) return null;
    const since = this.#since ??= own.started;
    // The children of a subreaper include daemons.
    const listed = all.filter(({ pid }) => pid !== killer?.pid)
      .map((process) => keepsDaemons && process.parent === own.pid ? { ...process, parent: 1 } : process);
    let found = this.#lineage.select(listed);
    if (looksForMarker) {
      const others = listed.filter(({ pid, started }) => started >= since && pid !== own.pid && !this.#lineage.has(pid))
        .filter(({ session }) => !keepsDaemons || session === own.session);
      for (const pid of havingVariable(marker, others.map(({ pid }) => pid))) this.#lineage.add(pid);
      found = this.#lineage.select(listed);
    }
    killer?.follow({ known: this.#lineage.known, marker, keepsDaemons, since });
    return found.filter(({ pid }) => pid !== own.pid);
  }

  /** Returns all descendants. A shell that kept running could start its next step between the scan and the signal. */
  #pause(needsPause: (process: ListedProcess) => boolean): ListedProcess[] | null {
    const paused = new Set<number>();
    let found = this.#find();
    for (let round = 0; found !== null && round < MAX_PAUSE_ROUNDS; round++) {
      const { size } = paused;
      for (const { pid } of found.filter(needsPause)) if (signalProcess(pid, "SIGSTOP")) paused.add(pid);
      if (paused.size === size) break;
      found = this.#find() ?? found;
    }
    return found;
  }

  /** Without a list, only the known processes and their groups can be reached. */
  #unlistedTargets(): number[] {
    const pids = this.#lineage.known.map(([pid]) => pid).filter((pid) => pid !== Deno.pid);
    return pids.flatMap((pid) => [-pid, pid].find((target) => signalProcess(target, 0)) ?? []);
  }

  #signalUnlisted(signal: "SIGTERM" | "SIGKILL"): void {
    const reachesOwnGroup = signal === "SIGTERM" && this.#lineage.has(Deno.pid);
    const targets = this.#unlistedTargets();
    for (const target of reachesOwnGroup ? [-Deno.pid, ...targets.filter((id) => id < 0)] : targets) {
      signalProcess(target, signal);
    }
    this.#report(
      "warning: cannot list processes, so any that left the command's process group may still run. " +
        "Listing needs /bin/sh, and cat and /proc on Linux or ps elsewhere",
    );
  }

  #reportSurvivors(survivors: readonly ListedProcess[]): void {
    if (survivors.length === 0) return;
    const reason = survivors.some(({ pid }) => isForbidden(pid))
      ? "this user may not signal them. Kill them as root, and run paxos as the command's user or as root"
      : "SIGKILL has no effect yet. Check for a hung disk or network file system";
    const names = describeProcesses(survivors);
    const risk = this.#options.hasLostLease?.() ? ". The lease has ended, so another host may run the command too" : "";
    this.#report(
      `warning: waiting for processes of the command that still run: ${names}; ${reason}${risk}`,
      reason + risk,
    );
  }

  #report(text: string, kind: string = text): void {
    if (!this.#reported.has(kind)) this.#options.terminal.note(text);
    this.#reported.add(kind);
  }
}

function clamp(value: number, { least, most }: { readonly least: number; readonly most: number }): number {
  return Math.min(Math.max(value, least), most);
}

/** Waits longer as time passes, since most processes end at once. */
function poll(startMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, clamp((performance.now() - startMs) / 4, POLL_MS)));
}
