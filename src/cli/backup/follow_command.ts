// What `backup --follow` does.
import { ArchiveInUse } from "../../backup/archive/followed_file.ts";
import { Follower } from "../../backup/archive/follower.ts";
import { formatTime } from "../../backup/archive/times.ts";
import { ArchiveWriter } from "../../backup/archive/writer.ts";
import { ReadError } from "../../backup/store_contents.ts";
import { ConfigurationError, ReportedError, UsageError } from "../../system/platform/errors.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { sleep } from "../../system/platform/steady_timers.ts";
import { refuseSeveral } from "../shared/arguments.ts";
import { EXIT } from "../shared/command.ts";
import { noteOutages, withLongRunningClient } from "../shared/outages.ts";
import { onStopSignal } from "../shared/signals.ts";
import type { Terminal } from "../shared/terminal.ts";
import { type SaveOptions, STANDARD_OUTPUT } from "./save_command.ts";
import { TaskProgress } from "../shared/progress.ts";

const HOUR_MS = 3_600_000;
const REOPEN_MS = 100;
/** How long a stopping follower may catch up. Docker kills it after 10 s. */
const FINISH_MS = 8000;
/** A launcher passes on a signal that its whole process group has got, so one stop can arrive twice. */
const SAME_SIGNAL_MS = 500;

/** Follows the cluster into an archive until a stop signal arrives, and returns the exit code. */
export async function follow(given: SaveOptions & { keep: string | undefined }, terminal: Terminal): Promise<number> {
  const { file, prefix } = given;
  for (const name of ["local", "node", "checksum", "json", "timeout"] as const) {
    refuseSeveral({ "--follow": true, [`--${name}`]: given[name] });
  }
  if (STANDARD_OUTPUT.includes(file)) throw new UsageError("--follow needs a file, such as archive.db");
  const keepMs = given.keep === undefined ? undefined : parseKeep(given.keep);
  using progress = new TaskProgress();
  const note = progress.around((text) => terminal.note(escapeForTerminal(text)));
  using stop = stopInTwoSteps();
  const { finish, signal } = stop;
  let isFinished = false;
  let lacking = "some changes";
  await withLongRunningClient(terminal, given, async (client, { configuration: { cluster } }) => {
    using archive = await openOnceUnused(file, note, finish);
    if (archive === null) return EXIT.unknown;
    const { prefix: followed = prefix } = archive.period ?? {};
    if (followed !== prefix) {
      const advice = followed === "" ? "Leave --prefix out" : `Pass --prefix ${followed}`;
      throw new ConfigurationError(`${file} is an archive of other keys. ${advice}, or name another file.`);
    }
    using _outages = noteOutages(client, terminal);
    using cleanup = new DisposableStack();
    cleanup.defer(client.outages.limit(undefined, (reason) => stop.abort(new ReportedError(`${reason}.`))));
    // Closing ends the requests that are waiting.
    signal.addEventListener("abort", () => client.close());
    try {
      const options = { cluster, prefix, keepMs, finish, signal, note, onProgress: progress.report };
      isFinished = await new Follower(client, archive, options).run();
    } catch (error) {
      if (!(error instanceof ReadError)) throw error;
      const advice = "denied" in error.failure ? "To follow all keys, use a token with --read-all" : "See paxos status";
      throw new ReportedError(`Cannot follow the cluster: ${error.message}. ${advice}.`);
    }
    if (signal.reason instanceof ReportedError) throw signal.reason;
    if (archive.last) lacking = `the changes after ${formatTime(archive.last.complete_at)}`;
    return EXIT.done;
  }, { signal: finish });
  if (isFinished) return EXIT.done;
  note(`error: stopped before it had caught up, so ${file} may lack ${lacking}. Run this command again to add them.`);
  return EXIT.unknown;
}

/** Returns `null` if the signal aborts first. */
async function openOnceUnused(
  file: string,
  note: (text: string) => void,
  signal: AbortSignal,
): Promise<ArchiveWriter | null> {
  for (let attempt = 1; !signal.aborted; attempt++) {
    try {
      return new ArchiveWriter(file, note);
    } catch (error) {
      if (!(error instanceof ArchiveInUse)) throw error;
      if (attempt === 1) note(`still waiting: ${error.message}`);
    }
    await sleep(REOPEN_MS);
  }
  return null;
}

/** A stop signal aborts `finish`. A second one, or the end of the time for that, aborts `signal`. */
function stopInTwoSteps(): AbortController & Disposable & { readonly finish: AbortSignal } {
  const finish = new AbortController();
  const stop = new AbortController();
  let firstMs = Infinity;
  const removeListeners = onStopSignal(() => {
    firstMs = Math.min(firstMs, performance.now());
    finish.abort();
    if (performance.now() - firstMs > SAME_SIGNAL_MS) stop.abort();
    Deno.unrefTimer(setTimeout(() => stop.abort(), FINISH_MS));
  });
  return Object.assign(stop, { finish: finish.signal, [Symbol.dispose]: removeListeners });
}

/** What is dropped is lost, so `30` must not mean seconds, nor `6m` minutes. */
function parseKeep(time: string): number {
  const [, count, unit] = /^([1-9]\d{0,5})([hd])$/.exec(time) ?? [];
  if (unit !== undefined) return Number(count) * (unit === "h" ? HOUR_MS : 24 * HOUR_MS);
  throw new UsageError(`--keep is ${JSON.stringify(time)}: use whole hours or days, such as 12h or 30d`);
}
