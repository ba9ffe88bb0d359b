import { type KvChange, type KvUpdate, WatchGapError } from "../../client/client.ts";
import { entryToJson, updateToJson } from "../../server/http/store_json.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { instanceOf } from "../../store/steps.ts";
import { warnIfInit } from "../shared/child.ts";
import { type Command, command, CONNECTION, EXIT, NODE, nodeOf } from "../shared/command.ts";
import { hintPrefix } from "../shared/hints.ts";
import { entryLine, keyField } from "../shared/listing.ts";
import { MAX_OUTAGE, noteOutages, outageLimit, withLongRunningClient } from "../shared/outages.ts";
import { abortOnStopSignal } from "../shared/signals.ts";
import { handlerOf, onStdoutClosed } from "../watch/handler.ts";
import { PROCESS_OPTIONS } from "../watch/scope.ts";
import { checkKey, isNamedKey } from "./shared.ts";

/**
 * The exit code for a gap. It differs from other failures because a script must then start again from 0 instead of
 * resuming.
 */
const EXIT_GAP = 4;

export const watch: Command = command({
  name: "kv watch",
  summary: "follow a key or a prefix, or run a command for it",
  parameters: ["KEY", "-- COMMAND...?"],
  options: {
    prefix: "watch all keys that begin with KEY",
    "from REVISION": "print every change after this revision; 0 begins with the existing keys",
    json: "print one JSON object per change",
    ...PROCESS_OPTIONS,
    ...NODE,
    ...MAX_OUTAGE,
    ...CONNECTION,
  },
  help: [
    "Prints `put KEY VALUE` or `del KEY`, first for the existing keys and then for each change. If a key changes " +
    "quickly, it may skip some values, but it always prints the latest.",
    "With --from it skips nothing, and ends each transaction with a line `rev REVISION`, from which you can resume. It exits with code 4 if the history no longer reaches back that far, as after `paxos recover`. To watch after a listing, pass the `resume_revision` of `paxos kv list --json`.",
    "COMMAND runs once at the start and again whenever a value changes, as with `paxos watch`. With --prefix, its " +
    "input is the output of `paxos kv list --json`. If it fails, the watch says so and exits with its code, which " +
    "may also be 4.",
    "COMMAND gets PAXOS_KEY, PAXOS_INSTANCE and PAXOS_REVISION, and PAXOS_DELETED=1 if there is no such key. " +
    "PAXOS_REVISION is the position of the watch, which you can pass to --from. It is set even if the key has " +
    "never existed.",
  ],
  examples: {
    "paxos kv watch flags/ --prefix -- ./reload": "reload when any flag changes",
    "paxos kv watch jobs/ --prefix --from 0": "miss nothing, and print revisions",
  },
}, async (given, terminal) => {
  const { KEY: key, COMMAND: program, prefix, from, json, "max-outage": maxOutage } = given;
  if (!prefix) hintPrefix("watch", checkKey(key), terminal);
  if (program.length > 0 && json) throw new UsageError("use only one of --json and COMMAND");
  if (program.length > 0 && from !== undefined) throw new UsageError("use only one of --from and COMMAND");
  const after = from === undefined ? null : parseRevision(from);
  const limit = outageLimit(maxOutage);
  if (program.length > 0) warnIfInit(terminal);
  using end = abortOnStopSignal();
  const { signal } = end;
  using _reader = program.length === 0 ? onStdoutClosed(() => end.abort()) : null;
  let lastValues: string | undefined;

  function print({ revision, written, deleted, gap }: KvUpdate & Pick<KvChange, "gap">): number {
    if (gap) terminal.note("some changes may have been skipped: their combined effect follows");
    const puts = written.filter(isNamedKey);
    const dels = deleted.filter((key) => key !== "");
    const lines = json ? [JSON.stringify(updateToJson({ revision, written: puts, deleted: dels }))] : [
      ...puts.map((entry) => `put ${entryLine(entry, terminal.isInteractive)}`),
      ...dels.map((key) => `del ${keyField(key, terminal.isInteractive)}`),
    ];
    if (after !== null && !json) lines.push(`rev ${revision}`);
    if (!lines.every((line) => terminal.print(line))) end.abort();
    return EXIT.done;
  }

  async function run(change: KvChange): Promise<number> {
    const entries = change.entries.filter(isNamedKey).map(entryToJson);
    // Writing the same value again, as a periodic `put --ttl` does, is no reason to reload.
    const values = JSON.stringify(entries, ["key", "value", "base64"]);
    if (values === lastValues) return EXIT.done;
    lastValues = values;
    const { revision } = change;
    const listing = { revision, resume_revision: revision, entries, more: false };
    const input = prefix ? JSON.stringify(listing) : change.entries[0]?.bytes ?? "";
    const env = {
      PAXOS_KEY: key,
      PAXOS_REVISION: String(revision),
      PAXOS_INSTANCE: revision === 0 ? "" : String(instanceOf(revision)),
      ...(entries.length === 0 && { PAXOS_DELETED: "1" }),
    };
    return await handlerOf(given, signal, terminal)(env, input);
  }

  return await withLongRunningClient(terminal, given, async (client, { explainIfSlow }) => {
    using _ = noteOutages(client, terminal, given.node);
    if (after !== null) {
      try {
        // The first change may be long in coming, so only a read shows whether the cluster answers.
        await explainIfSlow(client.kv.get(key, { ...nodeOf(given), keysOnly: true }));
        for await (const update of client.kv.watch(key, { ...nodeOf(given), prefix, signal, from: after })) {
          print(update);
        }
        return EXIT.done;
      } catch (error) {
        if (!(error instanceof WatchGapError)) throw error;
        terminal.note(error.message);
        return EXIT_GAP;
      }
    }
    const changes = client.kv.watch(key, { ...nodeOf(given), prefix, signal });
    let next = await explainIfSlow(changes.next());
    for (; !next.done; next = await changes.next()) {
      const code = await (program.length > 0 ? run : print)(next.value);
      if (code !== EXIT.done && !signal.aborted) return code;
    }
    return EXIT.done;
  }, { ...limit, signal });
});

function parseRevision(text: string): number {
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new UsageError("--from takes the revision of a `rev` line or of a write, or 0 to begin with the existing keys");
}
