import { integerInRange } from "../shared/arguments.ts";
import { signalChild, startCommand } from "../shared/child.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { signalGroup, signalProcess } from "../shared/process_group.ts";
import { onStopSignal } from "../shared/signals.ts";
import { awaitHandler, groupOf, STREAMS } from "./handler.ts";
import { OrphanKiller } from "./orphan_killer.ts";

/**
 * `paxos watch-guard`: leads the process group of one run of a watch's command, and exits with the command's code. The command itself
 * must not lead it, because `setsid` would then fork and return at once. A shell in this place would alter the environment.
 *
 * Standard input has the command's input. One more byte stops the command, and its end means that the watch has died.
 */
export const watchGuard: Command = command({
  name: "watch-guard",
  summary: "run the command of a watch, which starts this by itself",
  parameters: ["INPUT_BYTES", "GRACE_MS", "-- COMMAND..."],
}, async ({ INPUT_BYTES, GRACE_MS, COMMAND }, terminal) => {
  const graceMs = integerInRange("GRACE_MS", GRACE_MS, 0, 2 ** 52);
  const watchPid = Deno.ppid;
  const input = await read(integerInRange("INPUT_BYTES", INPUT_BYTES, 0, 2 ** 52));
  if (input === null) return EXIT.unknown;
  const stop = new AbortController();
  // A command may end its watch with `kill $PPID`.
  onStopSignal((signal) => {
    if (!stop.signal.aborted && Deno.ppid === watchPid) signalProcess(watchPid, signal);
  });
  await using killer = await OrphanKiller.start(Deno.pid);
  const child = startCommand(COMMAND, STREAMS, terminal);
  if (typeof child === "number") return child;
  await killer.follow(child);
  obeyWatch(child, stop);
  // Under `setsid` or `timeout`, the command has a group of its own. The watch waits for the rest of this process's group.
  return await awaitHandler(child, groupOf(child), { input, signal: stop.signal, terminal, graceMs });
});

async function obeyWatch(child: Deno.ChildProcess, stop: AbortController): Promise<void> {
  while (await read(1) !== null) {
    // In this order, a command that is just leaving the group gets the signal in one group or the other.
    signalGroup(Deno.pid, "SIGTERM");
    stop.abort();
  }
  signalChild(child, "SIGKILL");
  signalGroup(child.pid, "SIGKILL");
  signalGroup(Deno.pid, "SIGKILL");
}

/** Returns `null` if standard input ends first. */
async function read(length: number): Promise<Uint8Array<ArrayBuffer> | null> {
  const bytes = new Uint8Array(length);
  for (let filled = 0; filled < length;) {
    const count = await Deno.stdin.read(bytes.subarray(filled));
    if (count === null) return null;
    filled += count;
  }
  return bytes;
}
