// Draws the timeline of one proposal in a cluster with a master, from a real run. Time runs left to right.
import { MasterNode } from "../../src/mod.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { ARROW, escapeXml, svg } from "./svg.ts";

const LEFT = 130;
const TOP = 60;
const LANE = 66;
const MS = 150;
/** Simulated disk latency. */
const SAVE_MS = 2;
/** Simulated one-way network latency. */
const LATENCY_MS = 1;

interface Sent {
  readonly kind: "accept" | "accepted";
  readonly from: string;
  readonly to: string;
  readonly atMs: number;
}

/** The events of one proposal, timed from when the master received the request. */
export interface Timeline {
  readonly master: string;
  readonly nodes: readonly string[];
  readonly sent: readonly Sent[];
  /** When each node had saved its vote. */
  readonly saved: ReadonlyMap<string, number>;
  readonly answeredMs: number;
  readonly answer: string;
}

/** Proposes one value and records its messages and saves. */
export function recordProposal(): Timeline {
  const cluster = new VirtualCluster({ nodeClass: MasterNode, latencyMs: LATENCY_MS, seed: 2 });
  cluster.runUntil(() => cluster.masters.length > 0);
  cluster.run(100);
  const master = cluster.masters[0]!;
  cluster.saveMs = SAVE_MS;
  cluster.trace.length = 0;
  const startMs = cluster.nowMs;
  const answers = cluster.propose(master, "hello");
  cluster.runUntil(() => answers.length > 0);
  const sent: Sent[] = [];
  const saved = new Map<string, number>();
  for (const line of cluster.trace) {
    const [, at, event] = /^ *([\d.]+) {2}(.*)$/.exec(line)!;
    const atMs = Math.round(Number(at) - startMs);
    const [, from, to, kind] = /^(\w+) -> (\w+) (accept|accepted) /.exec(event!) ?? [];
    if (kind === "accept" || kind === "accepted") sent.push({ kind, from: from!, to: to!, atMs });
    const [, saver] = /^(\w+) saves .* accepted \S+ hello$/.exec(event!) ?? [];
    if (saver !== undefined) saved.set(saver, atMs);
  }
  const [answer] = answers;
  if (answer?.result !== "proposed") throw new Error("the master has not answered");
  const nodes = [master, ...[...cluster.founders.keys()].filter((name) => name !== master)];
  return {
    master,
    nodes,
    sent,
    saved,
    answeredMs: Math.round(cluster.nowMs - startMs),
    answer: `${answer.outcome} by instance ${answer.instanceNumber}`,
  };
}

/** Draws a lane for the client and each node, an arrow per datagram, and a bar per save. */
export function drawProposal({ master, nodes, sent, saved, answeredMs, answer }: Timeline): string {
  const lanes = ["client", ...nodes];
  const x = (atMs: number): number => LEFT + (atMs + LATENCY_MS) * MS;
  const y = (lane: string): number => TOP + lanes.indexOf(lane) * LANE;
  const endMs = answeredMs + LATENCY_MS;
  const width = x(endMs) + 40;
  const height = y(lanes.at(-1)!) + 50;
  const arrow = (from: string, to: string, atMs: number): string => {
    const side = Math.sign(y(to) - y(from)) * 12;
    return `<line x1="${x(atMs)}" y1="${y(from) + side}" x2="${x(atMs + LATENCY_MS)}" y2="${
      y(to) - side
    }" class="arrow" marker-end="url(#head)"/>`;
  };
  const text = (atMs: number, atY: number, words: string, kind = "") =>
    `<text x="${x(atMs)}" y="${atY}" class="${kind}">${escapeXml(words)}</text>`;
  const firstVote = sent.find(({ kind }) => kind === "accepted")!;
  const body = [
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    ...lanes.flatMap((lane) => [
      `<text x="16" y="${y(lane) + 5}" class="lane">${lane}${lane === master ? " (master)" : ""}</text>`,
      `<line x1="${LEFT - 14}" x2="${x(endMs) + 10}" y1="${y(lane)}" y2="${y(lane)}" class="life"/>`,
    ]),
    ...[...saved].map(([name, atMs]) =>
      `<rect x="${x(atMs - SAVE_MS)}" y="${y(name) - 12}" width="${SAVE_MS * MS}" height="24" rx="4" class="save"/>` +
      `<text x="${x(atMs - SAVE_MS / 2)}" y="${y(name) + 5}" text-anchor="middle">saves its vote</text>`
    ),
    arrow("client", master, -LATENCY_MS),
    ...sent.map(({ from, to, atMs }) => arrow(from, to, atMs)),
    arrow(master, "client", answeredMs),
    text(-LATENCY_MS, y("client") - 16, "sets hello"),
    text(0.55, y(master) + 28, "accept"),
    text(firstVote.atMs, y(master) + 30, "accepted"),
    text(answeredMs, y(master) - 18, "a majority has accepted", "chosen end"),
    text(endMs, y("client") - 16, answer, "chosen end"),
  ];
  const title =
    `A client sets a value. The master sends it to the others before it saves its own vote, so all three disks ` +
    `work at the same time. When a majority has accepted, the value is ${answer}.`;
  return svg(width, height, title, STYLE, [ARROW, ...body]);
}

const STYLE =
  "text{font:14px system-ui,sans-serif;fill:#24292f}.lane{font-weight:600}.life{stroke:#c9d1d9;stroke-width:2}" +
  ".arrow{stroke:#57606a;stroke-width:1.5}.save{fill:#ddf4ff;stroke:#54aeff}.chosen{fill:#1a7f37;font-weight:600}" +
  ".end{text-anchor:end}";
