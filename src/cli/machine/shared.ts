// What the subcommands of `paxos machine` have in common.
import { orThrow, ReadError, statusOrThrow } from "../../backup/store_contents.ts";
import type { PaxosClient } from "../../client/client.ts";
import { commandLine } from "../../client/diagnosis/findings.ts";
import { EVEN_IF_CLOSED, type StatusResult } from "../../protocol/requests.ts";
import { fromJson } from "../../common/json.ts";
import { failedQueryToJson } from "../../server/http/json.ts";
import { ReportedError } from "../../system/platform/errors.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { type Given, integerInRange } from "../shared/arguments.ts";
import { type Call, callOf, reportFailedRead, TIMEOUT, withClient } from "../shared/cluster.ts";
import { CONNECTION, connectionOf, JSON_OUTPUT, NODE } from "../shared/command.ts";
import { quoted, withProgramName } from "../shared/self.ts";
import type { Terminal } from "../shared/terminal.ts";

export const COMMON = { ...JSON_OUTPUT, ...NODE, ...TIMEOUT, ...CONNECTION } as const;
const DEFAULT_LIMIT = 50;
export const LIMIT = { "limit N": `print at most this many, or all (default: ${DEFAULT_LIMIT})` } as const;

export function limitOf(text: string = String(DEFAULT_LIMIT)): number {
  return text === "all" ? Infinity : integerInRange("--limit", text, 1, 2 ** 52);
}

/** A connection to a cluster that runs a state machine. Its methods throw a `ReadError`. */
export class MachineSession {
  constructor(
    readonly client: PaxosClient,
    readonly call: Call,
    readonly machine: NonNullable<StatusResult["machine"]>,
    private readonly given: Given<{ options: typeof COMMON }>,
    private readonly terminal: Terminal,
  ) {}

  async query<Answer>(name: string, argument: object = {}): Promise<Answer> {
    const { value } = orThrow(await this.client.getOrQuery({ ...this.call, key: JSON.stringify([name, argument]) }));
    return fromJson(value ?? "null");
  }

  /** Returns `null` if the token lacks the right. */
  async queryIfAllowed<Answer>(name: string, argument?: object): Promise<Answer | null> {
    try {
      return await this.query(name, argument);
    } catch (error) {
      if (error instanceof ReadError && error.failure.outcome === "refused" && error.failure.cause === "refused") {
        return null;
      }
      throw error;
    }
  }

  /** Suggests another subcommand, for the same cluster. */
  suggest(purpose: string, ...words: string[]): void {
    const line = commandLine(`machine ${words.map(quoted).join(" ")}`.trim(), connectionOf(this.given));
    if (!this.given.json) this.note(`${purpose}: ${withProgramName(line)}`);
  }

  note(text: string): void {
    this.terminal.note(escapeForTerminal(text));
  }
}

/** Runs `use`, and reports a failed read with its exit code. */
export function withMachine(
  given: Given<{ options: typeof COMMON }>,
  terminal: Terminal,
  use: (session: MachineSession) => Promise<number>,
): Promise<number> {
  const call = callOf(given);
  return withClient(terminal, given, async (client, { explainIfSlow }) => {
    try {
      // Any other cluster would store a command as its unnamed value. The read finds a node that is up to date.
      const { node } = orThrow(await explainIfSlow(client.get({ ...call, ...EVEN_IF_CLOSED, key: client.probeKey })));
      const status = await statusOrThrow(client, node, call);
      if (status.machine === undefined) {
        throw new ReportedError("This cluster runs no state machine. For its keys, use `paxos kv`.");
      }
      return await use(new MachineSession(client, call, status.machine, given, terminal));
    } catch (error) {
      if (!(error instanceof ReadError)) throw error;
      const code = reportFailedRead(error.failure, terminal);
      if (given.json) terminal.note(JSON.stringify(failedQueryToJson(error.failure)));
      return code;
    }
  });
}
