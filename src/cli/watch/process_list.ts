// Lists the processes of this host.

export interface ListedProcess {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
}

/** Omits zombies, which nobody may ever reap in a container. The list is empty if it cannot be had. */
export function listProcesses(): ListedProcess[] {
  const columns = ["pid=", "ppid=", "pgid=", "stat="].flatMap((column) => ["-o", column]);
  const listed = parse(outputOf("ps", ["-A", ...columns]), /^ *(\d+) +(\d+) +(\d+) +[^Z ]/gm);
  return listed.length > 0 ? listed : listFromProc();
}

/** Many container images have no `ps`. */
export function listFromProc(): ListedProcess[] {
  return parse(outputOf("/bin/sh", ["-c", "cat /proc/[0-9]*/stat"]), /^(\d+) \(.*\) [^Z] (\d+) (\d+) [^)\n]*$/gm);
}

function parse(text: string, row: RegExp): ListedProcess[] {
  return [...text.matchAll(row)].map(([, pid, parent, group]) => ({
    pid: Number(pid),
    parent: Number(parent),
    group: Number(group),
  }));
}

/** Ignores the exit code, because `cat` fails if a process ends meanwhile. */
export function outputOf(command: string, args: string[]): string {
  try {
    return new TextDecoder().decode(new Deno.Command(command, { args, stderr: "null" }).outputSync().stdout);
  } catch {
    return "";
  }
}
