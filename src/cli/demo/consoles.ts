// Watches the demo's nodes: collects what they print, so that it appears under the step or command that caused it, and
// waits for them to reach a state.
import type { PaxosClient, StatusResult } from "../../client/client.ts";
import { HIDDEN_NOTICE } from "../../server/logs/idle_filter.ts";
import { START_NOTICE } from "../../server/logs/start_filter.ts";
import { counted } from "../../system/platform/counted.ts";
import { pollUntil } from "../shared/poll.ts";

export interface Line {
  readonly node: string;
  readonly text: string;
}

/** Lines that nobody takes are discarded beyond this number. */
const MAX_LINES = 2000;
const POLL_MS = 20;
/** A node that never stops printing must not hold up the demo. */
const MAX_SETTLE_MS = 1500;

export class Consoles {
  #lines: Line[] = [];
  #lastAtMs = 0;

  /** Records a line that a node has printed. Pass this as `LocalOptions.printed`. */
  readonly add = (node: string, text: string): void => {
    // Drop these notices, because they mention --verbose, which the demo does not have.
    if (text === HIDDEN_NOTICE || text === START_NOTICE) return;
    if (this.#lines.push({ node, text }) > MAX_LINES) this.#lines.shift();
    this.#lastAtMs = performance.now();
  };

  /** Removes and returns the lines so far. */
  take(): Line[] {
    return this.#lines.splice(0);
  }

  /** Waits until each of the nodes has printed that it is ready. Returns `false` on a timeout. */
  ready(nodes: readonly string[], timeoutMs: number): Promise<boolean> {
    return this.#waitFor(nodes, (text) => text.includes(" is ready: "), timeoutMs);
  }

  /** Waits until each of the nodes has printed the decision of an instance, or has caught up beyond it. */
  learned(nodes: readonly string[], instanceNumber: number, timeoutMs: number): Promise<boolean> {
    const isPast = (text: string) => Number(/^caught up .* (\d+)$/.exec(text)?.[1]) > instanceNumber;
    return this.#waitFor(nodes, (text) => text.startsWith(`chosen ${instanceNumber} `) || isPast(text), timeoutMs);
  }

  #waitFor(nodes: readonly string[], matches: (text: string) => boolean, timeoutMs: number): Promise<boolean> {
    const hasPrinted = (name: string) => this.#lines.some(({ node, text }) => node === name && matches(text));
    return pollUntil(() => nodes.every(hasPrinted), timeoutMs, POLL_MS);
  }

  /** Waits for a pause in the output. A client gets its answer before the nodes' last lines have passed their pipes. */
  async settle(pauseMs: number): Promise<void> {
    const startMs = performance.now();
    await pollUntil(() => performance.now() - Math.max(startMs, this.#lastAtMs) >= pauseMs, MAX_SETTLE_MS, POLL_MS);
  }
}

/** Whether the line shows a message, between nodes or with a client. */
export function isMessage({ text }: Line): boolean {
  return /^(->|<-) /.test(text);
}

/**
 * Returns the messages and decisions of the node that ran a client's request. Only one node's lines are in causal
 * order, because each node has its own pipe.
 */
export function roundOf(lines: readonly Line[]): Line[] {
  const asked = lines.filter(({ text }) => /^<- \S+ request to (set|get) /.test(text));
  const redirects = (name: string) => lines.some(({ node, text }) => node === name && /^-> \S+ redirected /.test(text));
  const request = asked.find(({ node }) => !redirects(node)) ?? asked[0];
  if (request === undefined) return [];
  // A client that waits for a write asks for the status, which causes polls that are no part of the round.
  const isWrite = request.text.includes(" request to set ");
  const round = lines.slice(lines.indexOf(request)).filter(({ node, text }) =>
    node === request.node && /^((->|<-) [A-Z] |chosen |\.\.\. and )/.test(text) && !(isWrite && /^.. . poll/.test(text))
  );
  const distinct = round.filter(({ text }, index) => round.findIndex((line) => line.text === text) === index);
  const repeats = round.length - distinct.length;
  return repeats === 0 ? round : [...distinct, { node: request.node, text: `... and ${counted(repeats, "repeat")}` }];
}

export function formatLine({ node, text }: Line): string {
  return `   ${node}: ${text}`;
}

/** A node that the user has killed delays each poll by this long. */
const ANSWER_TIMEOUT_MS = 500;

/** In the order of the names; `null` for a node that did not answer. */
type Statuses = readonly (StatusResult | null)[];

/** Polls the nodes until their statuses satisfy the condition, and returns those; `null` on a timeout. */
export function awaitStatus(
  client: Pick<PaxosClient, "status">,
  names: readonly string[],
  timeoutMs: number,
  condition: (statuses: Statuses) => boolean,
): Promise<Statuses | null> {
  const attempt = async () => {
    const statuses = await Promise.all(names.map((name) => client.status(name, { timeoutMs: ANSWER_TIMEOUT_MS })));
    return condition(statuses) ? statuses : null;
  };
  return pollUntil(attempt, timeoutMs, POLL_MS);
}

/** Waits until every node votes, and returns the next instance; `null` on a timeout. */
export async function awaitBootstrap(
  client: Pick<PaxosClient, "status">,
  names: readonly string[],
  timeoutMs: number,
): Promise<number | null> {
  const statuses = await awaitStatus(client, names, timeoutMs, (all) => all.every((status) => status?.votes));
  return statuses === null ? null : newestInstance(statuses);
}

export function newestInstance(statuses: Statuses): number {
  return Math.max(...statuses.map((status) => status?.nodeInstanceNumber ?? 0));
}
