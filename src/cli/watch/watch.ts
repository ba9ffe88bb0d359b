import type { PaxosClient, WatchEvent } from "../../client/client.ts";
import type { WatchOptions } from "../../client/api/options.ts";
import { namesQuery, watchQuery } from "../../client/calls/live_query.ts";
import { routerOf } from "../../client/routing/router.ts";
import { ReportedError } from "../../system/platform/errors.ts";
import { isQuery } from "../../machine/run/call.ts";
import { integerInRange, refuseSeveral } from "../shared/arguments.ts";
import { type Command, command, CONNECTION, EXIT } from "../shared/command.ts";
import { hintIfMachine, hintKey, hintPrefix } from "../shared/hints.ts";
import { textField } from "../shared/listing.ts";
import { MAX_OUTAGE, noteOutages, outageLimit, withLongRunningClient } from "../shared/outages.ts";
import { abortOnStopSignal } from "../shared/signals.ts";
import type { Terminal } from "../shared/terminal.ts";
import { handlerOf, onStdoutClosed } from "./handler.ts";
import { environmentOf, Runner } from "./runner.ts";
import { PROCESS_OPTIONS } from "./scope.ts";
import { warnIfInit } from "../shared/child.ts";

const READ_MS = 60_000;

export const watch: Command = command({
  name: "watch",
  summary: "print each change of a value, or run a command for it",
  parameters: ["NODE?", "-- COMMAND...?"],
  options: {
    "key KEY": "the key or query to watch (default: the unnamed value)",
    "from INSTANCE": "start at this instance (default: the next one)",
    json: "print one JSON object per line",
    ...PROCESS_OPTIONS,
    ...MAX_OUTAGE,
    ...CONNECTION,
  },
  help: [
    "Prints a line `INSTANCE VALUE` for each change, until Ctrl+C. Without NODE, any node may answer. " +
    "--from reaches back as far as the node's history of recent changes. If changes are missing, a note says so. " +
    'With --json, that note is a line such as {"gap_from":0,"gap_to":4}.',
    "If KEY is a query of the state machine, it prints the current answer, and each changed one. It may skip answers, but " +
    "always reaches the latest.",
    "With COMMAND, it runs COMMAND for the current value, and again after each change. COMMAND reads the value from standard input. Only " +
    "one COMMAND runs at a time, and always for the newest value. If the value changes several times in the meantime, it runs once more.",
    "COMMAND gets PAXOS_KEY and PAXOS_INSTANCE in its environment, and PAXOS_DELETED=1 if there is no value. With --from, a value chosen before " +
    "that instance does not start COMMAND. If COMMAND fails, watch exits with its code, so that a service manager can restart it.",
    "When watch is stopped, COMMAND and all its descendants get SIGTERM, even those that run under `timeout` or " +
    "`su`. Those that outlive COMMAND by 5 s get SIGKILL. " +
    "A daemon that an earlier, finished run has started keeps running. On Windows, only COMMAND is stopped.",
    "Without a terminal, COMMAND gets its own process group. `setsid` would then fork and return at once, so " +
    "COMMAND stays in the group of the watch if its command line ends with a `setsid` command, or names a script " +
    "with `exec setsid` or `setsid(`. If it calls setsid in another way, pass --no-process-group.",
  ],
  examples: {
    "paxos watch": "print each change from now on",
    "paxos watch A --from 0": "print all changes that node A remembers",
    "paxos watch --key dark-mode -- ./reload": "run ./reload now, and when dark-mode changes",
  },
}, async (given, terminal) => {
  const { NODE: node, key, json, COMMAND: program } = given;
  const from = given.from === undefined ? undefined : integerInRange("--from", given.from, 0, 2 ** 52);
  refuseSeveral({ "--json": json, COMMAND: program[0] });
  const limit = outageLimit(given["max-outage"]);
  if (program.length > 0) warnIfInit(terminal);
  hintPrefix("watch", key, terminal);
  using end = abortOnStopSignal();
  const { signal } = end;
  return await withLongRunningClient(terminal, given, async (client, { explainIfSlow }) => {
    using _ = noteOutages(client, terminal, node);
    const target = { ...(node && { node }), signal };
    if (key !== undefined && isQuery(key)) {
      const handler = program.length > 0 ? handlerOf(given, signal, terminal) : null;
      using _reader = handler === null ? onStdoutClosed(() => end.abort()) : null;
      const answers = client.outages.limitWatch(target, (options) => answersIfQuery(client, key, options));
      for await (const event of answers) {
        if (event.instanceNumber < (from ?? 0)) continue;
        if (handler === null && !printEvent(event, json, terminal)) return EXIT.done;
        const code = await handler?.(environmentOf(key, event), event.value!);
        if (code && !signal.aborted) return code;
      }
      if (signal.aborted) return EXIT.done;
    }
    if (!key || isQuery(key) || /^\w+$/.test(key)) {
      void hintIfMachine(client, node ?? client.preferredNode, () => queryAdvice(client, key, target), terminal);
    }
    if (program.length > 0) {
      const handler = handlerOf(given, signal, terminal);
      return await new Runner({ client, handler, node, key, from: from ?? 0, signal, terminal }).run();
    }
    const options = { ...target, ...(key !== undefined && { key }), ...(from !== undefined && { from }) };
    const watched = watchAcrossRecovery(client, options);
    using _reader = onStdoutClosed(() => end.abort());
    let next = await explainIfSlow(watched.next());
    while (!next.done && printEvent(next.value, json, terminal)) next = await watched.next();
    return EXIT.done;
  }, { ...limit, signal }).catch(hintKey("watch", node, given.key));
});

/**
 * Yields the answers of a query, each with the last instance that it reflects. For any other key, it yields nothing.
 */
async function* answersIfQuery(
  client: PaxosClient,
  key: string,
  options: WatchOptions,
): AsyncGenerator<WatchEvent & { kind: "update" }, void, void> {
  if (!await namesQuery(routerOf(client), key, options)) return;
  for await (const { value, cursor } of watchQuery(routerOf(client), key, options)) {
    yield { kind: "update", instanceNumber: Math.max(cursor.ranAt[0] - 1, 0), value: value ?? "null" };
  }
}

/** Returns a note for a user who watches a key of the store, but may have meant a query. */
export async function queryAdvice(
  client: PaxosClient,
  key: string | undefined,
  target: WatchOptions,
): Promise<string | null> {
  if (!key) return `commands cannot be watched. For a query: paxos watch --key '["NAME",ARGUMENT]'`;
  const note = "this watches a key of the store";
  if (isQuery(key)) {
    const found = await client.getOrQuery({ key, ...(target.node && { node: target.node }) });
    return found.outcome === "refused" ? `${note}. If you meant a query: ${found.reason}` : null;
  }
  if (!await namesQuery(routerOf(client), `["${key}"]`, target)) return null;
  return `${note}. For the query: paxos watch --key '["${key}"]', or '["${key}",ARGUMENT]'`;
}

/** Prints an event; returns `false` if that fails. */
function printEvent(event: WatchEvent, json: boolean, terminal: Terminal): boolean {
  if (event.kind === "update") {
    const { instanceNumber, value } = event;
    if (json) return terminal.print(JSON.stringify({ instance_number: instanceNumber, value }));
    return terminal.print(`${instanceNumber} ${textField(value, terminal.isInteractive, "(deleted)")}`);
  }
  if (json) return terminal.print(JSON.stringify({ gap_from: event.from, gap_to: event.to }));
  terminal.note(`gap: what instances ${event.from} to ${event.to} changed is no longer known`);
  return true;
}

/**
 * Watches a key, and adds its current value after the gap of a replaced cluster: the last value before that gap may be
 * lost.
 */
export async function* watchAcrossRecovery(
  client: Pick<PaxosClient, "get" | "watch">,
  options: WatchOptions & { readonly signal: AbortSignal },
): AsyncGenerator<WatchEvent, void, void> {
  const { from, signal, ...target } = options;
  const aborted = new Promise<null>((resolve) => signal.addEventListener("abort", () => resolve(null)));
  // A replay from the start begins with a gap, which says nothing about a recovery.
  let isReplayStart = from === 0;
  for await (const event of client.watch(options)) {
    yield event;
    if (event.kind === "gap" && !isReplayStart && event.from === 0) {
      const found = await Promise.race([client.get({ ...target, timeoutMs: READ_MS }), aborted]);
      if (found === null) return;
      if (found.outcome !== "value") {
        throw new ReportedError(`The cluster was replaced, and its value cannot be read: ${found.reason}.`);
      }
      const instanceNumber = found.instanceNumber ?? event.to;
      // The watch itself delivers what was chosen after the gap.
      if (instanceNumber <= event.to) yield { kind: "update", instanceNumber, value: found.value };
    }
    isReplayStart = false;
  }
}
