// Functions for commands that talk to a cluster.
import { ROUTER } from "../../client/api/options.ts";
import {
  type CallOptions,
  type ClientOptions,
  type GetOutcome,
  PaxosClient,
  type ProposeOutcome,
} from "../../client/client.ts";
import type { Router } from "../../client/routing/router.ts";
import {
  applicationConfiguration,
  type ClusterConfiguration,
  currentNodes,
  fileOf,
  loadConfiguration,
} from "../../system/config/configuration.ts";
import { ENVIRONMENT_SOURCE, textOf } from "../../system/config/environment.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { escapeForTerminal, escapeLine } from "../../system/platform/escape.ts";
import { platform } from "../../system/platform/platform.ts";
import { secretWarnings } from "../../system/security/secret.ts";
import { refuseSeveral, timeoutMs } from "./arguments.ts";
import { type Connection, EXIT, nodeOf } from "./command.ts";
import { withProgramName } from "./self.ts";
import { onStopSignal } from "./signals.ts";
import type { Terminal } from "./terminal.ts";

export const TIMEOUT = { "timeout TIME": "how long to wait, such as 500ms or 1m (default: 5s)" } as const;
export const WRITE_TIMEOUT = {
  "timeout TIME": "how long to wait, such as 1m (default: 5s, plus 1s per 100 kB)",
} as const;
/** See `LongTask`. */
export const TASK_TIMEOUT = {
  "timeout TIME": "how long to wait for the first answer (default: 5s); later requests may take 2 to 12 times as long",
} as const;

/** Both the delay before requesting the nodes' status and the timeout of that request. */
const NOTICE_DELAY_MS = 500;

export interface ClientContext {
  readonly configuration: ClusterConfiguration;
  /** Waits for an outcome. If that takes longer than a second, prints the reason once. */
  explainIfSlow<T>(outcome: Promise<T>): Promise<T>;
}

/**
 * Opens a client for the configured cluster, runs the function, and closes the client. A command that needs the
 * cluster's secret passes only the value of `--config`.
 */
export async function withClient<T>(
  terminal: Terminal,
  given: Connection | string | undefined,
  use: (client: PaxosClient, context: ClientContext) => Promise<T>,
  options: Pick<ClientOptions, "maxOutageMs" | "taskTimeoutMs"> = {},
): Promise<T> {
  const configuration = configurationFor(given, terminal);
  const { cluster, nodes, secretFile, http } = configuration;
  const client = http ? await PaxosClient.open({ ...options, ...http }) : await PaxosClient.open({
    ...options,
    cluster,
    nodes: Object.fromEntries(nodes),
    ...(secretFile !== undefined && { secretFile }),
    locate: () => currentNodes(configuration),
  });
  client.outages.findCause = async () => (await import("./outage_cause.ts")).outageCause(client, configuration);
  try {
    // No other node can stand in for one that the user has named, so its lookup may take any time.
    const { NODE, node = NODE, json } = Object(given);
    const { book } = (client[ROUTER] as Router).nodes;
    if (book.isUnresolved(node) && !await book.find(node)) {
      terminal.note(`warning: the host name of node ${node} does not resolve`);
    }
    const explainIfSlow = <T>(outcome: Promise<T>) => explainWait(client, configuration, terminal, outcome);
    // With --json, scripts may parse the last line of standard error.
    using others = client.nodes.includes(node) && !json
      ? new (await import("./other_nodes.ts")).OtherNodes(client, node)
      : null;
    const result = await use(client, { configuration, explainIfSlow });
    if (result === EXIT.unknown && others?.suggestion) terminal.note(escapeForTerminal(others.suggestion));
    return result;
  } finally {
    const isRejected = client.nodes.some((node) => client.objectionOf(node)?.kind === "wrong_secret");
    client.close();
    if (isRejected) {
      for (const warning of secretWarnings(secretFile)) terminal.note(escapeForTerminal(`warning: ${warning}`));
    }
  }
}

function configurationFor(given: Connection | string | undefined, terminal: Terminal): ClusterConfiguration {
  if (typeof given !== "object") return load(given, false, terminal);
  const { config, url, "token-file": tokenFile, "ca-file": caFile } = given;
  refuseSeveral({ "--url": url, "--config": config });
  if (url !== undefined) return applicationConfiguration("--url", { urls: url.split(","), tokenFile, caFile });
  if ((tokenFile ?? caFile) !== undefined) throw new UsageError("--token-file and --ca-file need --url");
  return load(config, true, terminal);
}

/** Loads the configuration, and warns if the variables suggest that the user means another cluster. */
function load(configFile: string | undefined, allowsUrls: boolean, terminal: Terminal): ClusterConfiguration {
  const env = (name: string) => terminal.env(name);
  const configuration = loadConfiguration({ configFile, env, allowsUrls });
  if (configFile !== undefined || configuration.source === ENVIRONMENT_SOURCE) return configuration;
  const file = fileOf(configuration);
  const hints = file === undefined ? ["URL", "CLUSTER", "SECRET", "SECRET_FILE", "TOKEN", "TOKEN_FILE"] : [];
  const ignored = ["NODES", "URLS", ...hints].map((name) => `PAXOS_${name}`).filter((name) => textOf(env, name));
  const why = file === undefined
    ? "PAXOS_NODES lists no NAME=HOST and PAXOS_URLS is unset"
    : `${file} takes precedence`;
  if (ignored.length > 0) terminal.note(escapeForTerminal(`warning: ignoring ${ignored.join(", ")}, because ${why}`));
  return configuration;
}

export type Call = CallOptions & { readonly timeoutMs: number };

/** Converts `--node` and `--timeout` to the client's options. */
export function callOf(given: { readonly node?: string | undefined; readonly timeout: string | undefined }): Call {
  return { ...nodeOf(given), timeoutMs: timeoutMs(given.timeout) };
}

/** Without `--timeout`, the client chooses one from the size of the write. */
export function writeTimeout(time: string | undefined): CallOptions {
  return time === undefined ? {} : { timeoutMs: timeoutMs(time) };
}

/** Waits for an outcome. If that takes longer than a second, prints the reason once. */
async function explainWait<T>(
  client: PaxosClient,
  configuration: ClusterConfiguration,
  terminal: Terminal,
  outcome: Promise<T>,
): Promise<T> {
  let isWaiting = true;
  const stopTimer = platform.startTimer(NOTICE_DELAY_MS, async () => {
    // Most commands end sooner, and need not load these.
    const { askNodes } = await import("../../client/diagnosis/reports.ts");
    const { missingConfiguration, reasonsToWait } = await import("../../client/diagnosis/summary.ts");
    const reports = await askNodes(client, { timeoutMs: NOTICE_DELAY_MS, reach: false });
    if (!isWaiting) return;
    const missing = missingConfiguration(reports, configuration);
    for (const reason of [...reasonsToWait(reports), ...missing === null ? [] : [missing]]) {
      terminal.note(escapeForTerminal(withProgramName(reason)));
    }
  });
  try {
    return await outcome;
  } finally {
    isWaiting = false;
    stopTimer();
  }
}

export const WRITE_EXIT = { chosen: EXIT.done, not_chosen: EXIT.no, unknown: EXIT.unknown } as const;

/** The file names that mean standard input. Deno would open /dev/stdin only with `--allow-all`. */
export const STANDARD_INPUT: readonly string[] = ["-", "/dev/stdin"];

type Unknown = Extract<ProposeOutcome, { outcome: "unknown" }>;

/** Awaits the outcome of a write. Returns `unknown` on a stop signal. */
export async function awaitWrite<T extends ProposeOutcome>(outcome: Promise<T>): Promise<T | Unknown> {
  const { promise, resolve } = Promise.withResolvers<Unknown>();
  const reason = "interrupted; the value may still be chosen";
  const removeListeners = onStopSignal(() => resolve({ outcome: "unknown", reason, node: null }));
  return await Promise.race([outcome, promise]).finally(removeListeners);
}

/**
 * Formats a failed read or write, such as `not chosen: REASON`. `Terminal` escapes direction marks where it writes to a
 * terminal.
 */
export function failureText(
  { outcome, reason, data }: Readonly<{ outcome: string; reason: string; data?: unknown }>,
): string {
  const details = data === undefined ? "" : `, data ${JSON.stringify(data)}`;
  return escapeLine(`${outcome.replace("_", " ")}: ${reason}${details}`, false);
}

/** Prints why a read failed, and returns the exit code. */
export function reportFailedRead(found: Exclude<GetOutcome, { outcome: "value" }>, terminal: Terminal): number {
  terminal.note(failureText(found));
  return found.outcome === "refused" ? EXIT.no : EXIT.unknown;
}

/** Reads all of standard input. `what` names its content, such as "a value". */
export async function readInput(terminal: Terminal, what: string, maxBytes: number): Promise<Uint8Array> {
  const bytes = await terminal.readInput(maxBytes);
  if (bytes === null) {
    const advice = what === "a value" ? "to set the empty value, write '' for VALUE" : `pipe ${what} into it`;
    throw new UsageError(`standard input is closed; ${advice}`);
  }
  if (bytes.length <= maxBytes) return bytes;
  throw new UsageError(`standard input exceeds the limit of ${maxBytes} bytes for ${what}`);
}
