// Finds and stops everything that a command has started. Wrappers such as `timeout` and `su` leave its process group.
import { setTimeout as sleep } from "node:timers/promises";
import { escapeForTerminal } from "../platform/escape.ts";
import { inOrphanedSessions, type KnownProcesses, Lineage } from "./lineage.ts";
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
/** Limits the attempts to pause all descendants, because one that cannot be paused may keep starting others. */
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

interface DescendantsOptions extends Origin {
  readonly terminal: { note(text: string): void };
  /** Whether the command ran under a lease that has ended. */
  readonly hasLostLease?: () => boolean;
  /** A process that is never paused, because it must finish the work if this one dies. */
  readonly guardPid?: number;
  /** A separate process that is sent the origin whenever it may have changed. It never counts as a descendant. */
  readonly killer?: {
    readonly pid: number | undefined;
    follow(origin: Origin, included: KnownProcesses): unknown;
    include(found: KnownProcesses): unknown;
  };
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
export class Descendants implements AsyncDisposable {
  readonly #lineage: Lineage;
  /** What `include` has added, until a scan has looked for it. */
  #included: KnownProcesses = [];
  #since: number | undefined;
  /** Scans take turns, so that an old list never replaces a newer one. */
  #lastScan: Promise<ListedProcess[] | null> = Promise.resolve(null);
  #lastRepeat: Promise<unknown> = Promise.resolve();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #phase: "running" | "terminating" | "over" = "running";
  readonly #terminatedSessions: Set<number> = new Set();
  readonly #reported: Set<string> = new Set();

  constructor(private readonly options: DescendantsOptions) {
    this.#lineage = new Lineage(options.known);
    this.#since = options.since;
    // A process without the marker, as under `su -`, must be seen before it loses its parent.
    if (!options.keepsDaemons) {
      this.#repeat(() => this.#scan(false), SCAN_MS.least, (tookMs) => clamp(tookMs / SCAN_SHARE, SCAN_MS));
    }
  }

  /** Adds descendants that were found without a scan. */
  include(found: KnownProcesses): void {
    this.#included = this.#included.concat(found);
    this.options.killer?.include(found);
  }

  /** Returns the descendants that are running. */
  async list(): Promise<ListedProcess[]> {
    return await this.#find() ?? [];
  }

  /**
   * Starts sending SIGTERM, once to each session. One whose parent process still runs is left to that parent, which may
   * be shutting it down in order, as PostgreSQL does. Many programs also skip their clean-up on a second signal.
   */
  terminate(): void {
    if (this.#phase !== "running") return;
    this.#enter("terminating");
    const startMs = performance.now();
    let isFirst = true;
    const round = async (): Promise<void> => {
      const found = await this.#terminateOrphans(isFirst);
      isFirst = false;
      // `sudo` passes the signal on to processes that this user cannot reach, so give them time.
      if (performance.now() - startMs < GRACE_MS) return;
      this.#reportSurvivors(found.filter(({ pid }) => isForbidden(pid)));
      const spared = describeProcesses(found.filter(({ session }) => !this.#terminatedSessions.has(session)));
      if (spared === "") return;
      this.#report(`waiting for the command to stop ${spared}. If it does not pass SIGTERM on, kill them`, "spared");
    };
    this.#repeat(round, 0, (tookMs) => Math.max(tookMs, pollMs(startMs)));
  }

  /** Sends SIGKILL to all, and resolves only when none is left. Those that survive it are reported. */
  async kill(): Promise<void> {
    this.#enter("over");
    // The work must end now, not after a scan. A pause can be undone if an ID has been reused.
    const paused = this.#knownTargets().filter((target) => Math.abs(target) !== this.options.guardPid);
    for (const target of paused) signalProcess(target, "SIGSTOP");
    for (let startMs: number | undefined;;) {
      const found = await this.#pause((all) => all.filter(({ pid }) => pid !== this.options.guardPid), paused);
      if (found === null) this.#signalUnlisted("SIGKILL");
      for (const { pid, group } of found ?? []) {
        if (group !== Deno.pid && this.#lineage.has(group)) signalGroup(group, "SIGKILL");
        signalProcess(pid, "SIGKILL");
      }
      for (const target of paused.splice(0)) signalProcess(target, "SIGCONT");
      if (!found?.length) return;
      await sleep(pollMs(startMs ??= performance.now()));
      if (performance.now() - startMs >= DYING_MS) this.#reportSurvivors(await this.list());
    }
  }

  /** Ends what is left after the command's exit: SIGTERM unless that was sent before, then SIGKILL. */
  async stop(graceMs: number = GRACE_MS): Promise<void> {
    const startMs = performance.now();
    while ((await this.#find() ?? this.#knownTargets()).length > 0) {
      this.terminate();
      if (performance.now() - startMs >= graceMs) {
        await this.kill();
        if (this.#reported.size > 0) return;
        return this.#report(
          `killed what the command had left running: it did not end within ${graceMs / 1000} s of SIGTERM`,
        );
      }
      await sleep(pollMs(startMs));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#enter("over");
    await this.#lastRepeat;
  }

  #enter(phase: "terminating" | "over"): void {
    this.#phase = phase;
    clearTimeout(this.#timer);
  }

  /** Repeats an action until the phase changes. */
  #repeat(act: () => Promise<unknown>, delayMs: number, nextDelayMs: (tookMs: number) => number): void {
    const phase = this.#phase;
    this.#timer = setTimeout(async () => {
      const startMs = performance.now();
      await (this.#lastRepeat = act());
      if (this.#phase === phase) this.#repeat(act, nextDelayMs(performance.now() - startMs), nextDelayMs);
    }, delayMs);
  }

  /** Returns all descendants. */
  async #terminateOrphans(isFirst: boolean): Promise<ListedProcess[]> {
    const due = (all: ListedProcess[]) =>
      inOrphanedSessions(all).filter(({ session }) => !this.#terminatedSessions.has(session));
    // Groups are signalled atomically, and need no pause, to which `su` and `sudo` react by suspending themselves.
    const isInSharedGroup = ({ group }: ListedProcess) => !this.#lineage.has(group);
    const paused: number[] = [];
    const found = await this.#pause((all) => due(all).filter(isInSharedGroup), paused);
    // The command's own group may be hidden from this user.
    const targets = new Set(isFirst && found !== null ? this.options.known.map(([pid]) => -pid) : []);
    for (const process of due(found ?? [])) {
      targets.add(isInSharedGroup(process) ? process.pid : -process.group);
      this.#terminatedSessions.add(process.session);
    }
    if (isFirst && found === null) this.#signalUnlisted("SIGTERM");
    for (const target of targets) signalProcess(target, "SIGTERM");
    for (const pid of paused) signalProcess(pid, "SIGCONT");
    return found ?? [];
  }

  /** A scan is not atomic, and misses a process that forks and exits meanwhile, so an empty result is checked. */
  async #find(): Promise<ListedProcess[] | null> {
    const found = await this.#scan(true);
    return found?.length ? found : await this.#scan(true);
  }

  /** Returns `null` if processes cannot be listed. */
  #scan(looksForMarker: boolean): Promise<ListedProcess[] | null> {
    return this.#lastScan = this.#lastScan.then(() => this.#scanNow(looksForMarker));
  }

  async #scanNow(looksForMarker: boolean): Promise<ListedProcess[] | null> {
    const { marker, keepsDaemons, killer } = this.options;
    const includedBefore = this.#included.length;
    const all = await listProcesses();
    const own = all.find(({ pid }) => pid === Deno.pid);
    if (own === undefined) return null;
    const since = this.#since ??= own.started;
    // The children of a subreaper include daemons.
    const listed = all.filter(({ pid }) => pid !== killer?.pid)
      .map((process) => keepsDaemons && process.parent === own.pid ? { ...process, parent: 1 } : process);
    let found = this.#lineage.select(listed, this.#included);
    // The list may lack those that were included while it was made.
    this.#included = this.#included.slice(includedBefore);
    if (looksForMarker) {
      const others = listed.filter(({ pid, started }) => started >= since && pid !== own.pid && !this.#lineage.has(pid))
        .filter(({ session }) => !keepsDaemons || session === own.session);
      for (const pid of await havingVariable(marker, others.map(({ pid }) => pid))) this.#lineage.add(pid);
      found = this.#lineage.select(listed);
    }
    killer?.follow({ known: this.#lineage.known, marker, keepsDaemons, since }, this.#included);
    return found.filter(({ pid }) => pid !== own.pid);
  }

  /**
   * Returns all descendants, after pausing some and adding them to `paused`. A shell that kept running could start its
   * next step between the scan and the signal.
   */
  async #pause(select: (all: ListedProcess[]) => ListedProcess[], paused: number[]): Promise<ListedProcess[] | null> {
    let found = await this.#find();
    for (let round = 0; found !== null && round < MAX_PAUSE_ROUNDS; round++) {
      const { length } = paused;
      const before = new Set(paused);
      for (const { pid } of select(found)) if (!before.has(pid) && signalProcess(pid, "SIGSTOP")) paused.push(pid);
      if (paused.length === length) break;
      found = await this.#find() ?? found;
    }
    return found;
  }

  /**
   * Returns what can be signalled without a scan: the known processes, or as negative numbers the groups that they
   * lead.
   */
  #knownTargets(): number[] {
    const pids = this.#lineage.known.map(([pid]) => pid).filter((pid) => pid !== Deno.pid);
    return pids.flatMap((pid) => [-pid, pid].find((target) => signalProcess(target, 0)) ?? []);
  }

  #signalUnlisted(signal: "SIGTERM" | "SIGKILL"): void {
    const reachesOwnGroup = signal === "SIGTERM" && this.#lineage.has(Deno.pid);
    const targets = this.#knownTargets();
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
    const risk = this.options.hasLostLease?.() ? ". The lease has ended, so another host may run the command too" : "";
    this.#report(
      `warning: waiting for processes of the command that still run: ${names}; ${reason}${risk}`,
      reason + risk,
    );
  }

  #report(text: string, kind: string = text): void {
    if (!this.#reported.has(kind)) this.options.terminal.note(text);
    this.#reported.add(kind);
  }
}

function clamp(value: number, { least, most }: { readonly least: number; readonly most: number }): number {
  return Math.min(Math.max(value, least), most);
}

/** Waits longer as time passes, since most processes end at once. */
function pollMs(startMs: number): number {
  return clamp((performance.now() - startMs) / 4, POLL_MS);
}
