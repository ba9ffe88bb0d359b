// Lists the processes of this host. Other programs do the reading, because Deno opens /proc only with --allow-all.

export interface ListedProcess {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** Equals the group where the system does not tell the session. */
  readonly session: number;
  /** The start time, in any unit. It tells a process from a later one with the same ID. */
  readonly started: number;
  readonly name: string;
}

const HAS_PROC = Deno.build.os === "linux";
/**
 * The fields of proc_pid_stat(5). A name may contain any character, but is too short to imitate the numbers after it.
 */
const STAT = /^(\d+) \((.{0,64}?)\) (\S) (\d+) (-?\d+) (-?\d+) (?:-?\d+ ){13}(\d+) \d+ (\d+) /gms;
const PS_ROW = /^ *(\d+) +(\d+) +(\d+) +[^Z ]\S* +(\w+ \w+ +\d+ [\d:]+ \d+) +(.*)$/gm;

/** Omits zombies, which nobody may ever reap in a container. The list is empty if it cannot be had. */
export function listProcesses(): Promise<ListedProcess[]> {
  return HAS_PROC ? listFromProc() : listFromPs();
}

export function listFromProc(): Promise<ListedProcess[]> {
  return list("cat /proc/[0-9]*/stat", parseStat);
}

export function listFromPs(): Promise<ListedProcess[]> {
  return list("ps -A -o pid= -o ppid= -o pgid= -o stat= -o lstart= -o comm=", parsePs);
}

/** Parses the contents of any number of files /proc/PID/stat. Omits zombies. */
export function parseStat(text: string): ListedProcess[] {
  return [...text.matchAll(STAT)].flatMap(([, pid, name, state, parent, group, session, threads, started]) => {
    // A process whose main thread has exited shows as a zombie while its other threads run.
    if ("ZX".includes(state!) && Number(threads) <= 1) return [];
    return { pid: +pid!, parent: +parent!, group: +group!, session: +session!, started: +started!, name: name! };
  });
}

function parsePs(text: string): ListedProcess[] {
  return [...text.matchAll(PS_ROW)].map(([, pid, parent, group, time, name]) => {
    return { pid: +pid!, parent: +parent!, group: +group!, session: +group!, started: Date.parse(time!), name: name! };
  });
}

/** Returns those of the processes that were started with this environment variable, as far as this user may know. */
export async function havingVariable(name: string, pids: readonly number[]): Promise<number[]> {
  if (pids.length === 0) return [];
  // With -F, the grep of BusyBox stops at the first NUL.
  const found = HAS_PROC
    ? await shellOutput('exec grep -l "$@"', [`${name}=`, ...pids.map((pid) => `/proc/${pid}/environ`)])
    : await shellOutput('ps -Eww -o pid= -o command= -p "$2" | grep -F "$1"', [` ${name}=`, pids.join()]);
  return [...found.matchAll(/^(?:\/proc\/| *)(\d+)/gm)].map(([, pid]) => Number(pid));
}

async function list(line: string, parse: (text: string) => ListedProcess[]): Promise<ListedProcess[]> {
  const text = await shellOutput(`echo $$; exec ${line}`);
  const listerPid = parseInt(text);
  const listed = parse(text);
  // The /proc of another PID namespace would direct signals at the wrong processes.
  const isValid = listed.some(({ pid, parent }) => pid === listerPid && parent === Deno.pid);
  return isValid ? listed.filter(({ pid }) => pid !== listerPid) : [];
}

/** Reading takes most of a second on a host with thousands of processes, and must not delay a lease's timers. */
async function shellOutput(script: string, args: readonly string[] = []): Promise<string> {
  // A signal to this process's group must not cut the output short.
  const setUp = 'trap "" HUP INT TERM; export LC_ALL=C PATH="$PATH:/usr/bin:/bin"';
  try {
    const shell = new Deno.Command("/bin/sh", {
      args: ["-c", `${setUp}; ${script}`, "sh", ...args],
      // A deployment may have deleted the working directory.
      ...{ cwd: "/", stdin: "null", stdout: "piped", stderr: "null" },
    }).spawn();
    // The exit code only says whether a process ended meanwhile, and a subreaper may have taken it.
    const [text] = await Promise.all([new Response(shell.stdout).text(), shell.status.catch(() => {})]);
    return text;
  } catch {
    return "";
  }
}
