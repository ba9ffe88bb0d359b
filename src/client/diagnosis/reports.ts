// Asks nodes for their status, and compares the answers.
import { REACH_MS } from "../../node/status/health.ts";
import type { Diagnostic } from "../../protocol/diagnostic.ts";
import { isHeard, PING } from "../../protocol/requests.ts";
import type { Member } from "../../store/members.ts";
import { within } from "../../system/platform/within.ts";
import type { AuthFailure, PaxosClient, StatusResult } from "../client.ts";
import { routerOf } from "../routing/router.ts";

/** The status of a node; `null` if it does not answer. */
export interface NodeReport {
  readonly name: string;
  readonly status: StatusResult | null;
  /** The authentication failure that the node reported instead of its status, if any. */
  readonly objection?: AuthFailure | null;
  /** Whether the node has answered a small request, although its status has not arrived. */
  readonly answersPing?: boolean;
  /** Whether it could not be asked, because its host name has not resolved. */
  readonly isUnresolved?: boolean;
}

export type Answer = StatusResult & { readonly name: string };

type AskOptions = Readonly<{ timeoutMs: number; reach: boolean }>;

/** Queries the named nodes, or all known ones, in parallel. Repeats if that discovers more nodes or addresses. */
export async function askNodes(
  client: PaxosClient,
  options: AskOptions,
  names?: readonly string[],
): Promise<NodeReport[]> {
  const silent = new Map<string, NodeReport>();
  for (;;) {
    const asked = [...new Set(names ?? client.nodes)];
    const unresolved = asked.filter((name) => !silent.has(name) && isUnresolved(client, name));
    const first = await Promise.all(asked.map((name) => silent.get(name) ?? askNode(client, name, options)));
    // A slow name must not hide a running node, as from the check of `recover`.
    const reports = await Promise.all(first.map((report) => {
      const { name, status } = report;
      const isHidden = status === null && unresolved.includes(name) && !isDownForPeers(first, name);
      return isHidden ? askAfterLookup(client, name, options) : report;
    }));
    if (names !== undefined || client.nodes.length <= asked.length) return reports;
    for (const report of reports) if (report.status === null) silent.set(report.name, report);
  }
}

async function askNode(client: PaxosClient, name: string, options: AskOptions): Promise<NodeReport> {
  const asking = client.status(name, options);
  const timeoutMs = options.timeoutMs / 2;
  let answersPing = false;
  // A status may need a large packet, which some tunnels drop. A scoped token may not send the ping.
  if (!client.isScoped && await within(timeoutMs, asking) === undefined) {
    client.explain(PING.instanceNumber, { node: name, timeoutMs }).then(
      (pong) => answersPing = pong !== null,
      () => {},
    );
  }
  const status = await asking;
  if (status !== null) return { name, status, objection: null };
  if (isUnresolved(client, name)) return { name, status, isUnresolved: true };
  return { name, status, objection: client.objectionOf(name), ...(answersPing ? { answersPing } : {}) };
}

async function askAfterLookup(client: PaxosClient, name: string, options: AskOptions): Promise<NodeReport> {
  const isFound = await routerOf(client).nodes.book.find(name);
  return isFound ? askNode(client, name, options) : { name, status: null, isUnresolved: true };
}

function isUnresolved(client: PaxosClient, name: string): boolean {
  return routerOf(client).nodes.book.isUnresolved(name);
}

/** Returns whether some nodes report on this one, and none of them has heard from it lately. */
function isDownForPeers(reports: readonly NodeReport[], name: string): boolean {
  const views = answersOf(reports).flatMap(({ peers }) => peers.filter((peer) => peer.name === name));
  return views.length > 0 && !views.some(isHeard);
}

export function answersOf(reports: readonly NodeReport[]): Answer[] {
  return reports.flatMap(({ name, status }) => status === null ? [] : [{ ...status, name }]);
}

/** Returns the members, according to the node that is furthest ahead. */
export function membersOf(reports: readonly NodeReport[]): readonly Member[] {
  const [newest] = answersOf(reports).sort((a, b) => b.nodeInstanceNumber - a.nodeInstanceNumber);
  return newest?.members ?? [];
}

/** Returns the program version of a node that answers. */
export function programOf(name: string, reports: readonly NodeReport[]): string | null {
  const status = reports.find((report) => report.name === name)?.status;
  return status?.programs?.find((program) => program.name === name)?.version ?? null;
}

/** A link that drops messages in one direction. */
interface BrokenLink {
  readonly from: string;
  readonly to: string;
}

/** All nodes probe their peers at the same time, so a link is broken if nothing arrived from a live peer. */
export function brokenLinks(reports: readonly NodeReport[]): BrokenLink[] {
  const statuses = new Map(reports.map(({ name, status }) => [name, status]));
  return reports.flatMap(({ name: to, status }) =>
    (status?.peers ?? []).flatMap(({ name: from, answers, heardMs }) => {
      const sender = statuses.get(from) ?? null;
      // An unresponsive sender may simply be down. A reply proves that both directions work.
      const isBroken = answers === false && sender !== null && !wasAnsweredBy(sender, to) &&
        (heardMs === null || heardMs >= REACH_MS);
      return isBroken ? [{ from, to }] : [];
    })
  );
}

/** Returns the nodes whose probes the named node answered. */
export function reachedBy(reports: readonly NodeReport[], name: string): string[] {
  return answersOf(reports).filter((answer) => wasAnsweredBy(answer, name)).map((answer) => answer.name);
}

/** Says what is known of a node whose status has not arrived. */
export function silenceOf(name: string, reports: readonly NodeReport[]): string {
  if (reports.some((report) => report.name === name && report.isUnresolved)) {
    return `node ${name} cannot be asked, because its host name has not resolved here`;
  }
  const reached = reachedBy(reports, name);
  return reports.some((report) => report.name === name && report.answersPing)
    ? `node ${name} answers small requests, but its status does not arrive: the network may drop large packets`
    : reached.length === 0
    ? `node ${name} does not answer`
    : `node ${name} answers ${reached.join(" and ")}, but not this host`;
}

function wasAnsweredBy(status: StatusResult, peer: string): boolean {
  return status.peers.some(({ name, answers }) => name === peer && answers === true);
}

/** Returns every diagnostic, with the node that has reported it. */
export function diagnosticsOf(reports: readonly NodeReport[]): (Diagnostic & { readonly by: string })[] {
  return answersOf(reports).flatMap(({ name: by, troubles }) => troubles.map((problem) => ({ ...problem, by })));
}
