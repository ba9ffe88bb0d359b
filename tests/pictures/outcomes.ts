// Draws the three outcomes of a proposal, each from a real run.
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { escapeXml, svg } from "./svg.ts";

const OLD = "db-1";
const WANTED = "db-2";
const TIMEOUT_MS = 5000;

/** A proposal's outcome and the nodes' final state. */
export interface Scenario {
  readonly outcome: "chosen" | "not_chosen" | "unknown";
  /** The circumstance that causes the outcome, used as a caption. */
  readonly situation: string;
  /** What the command prints. */
  readonly printed: string;
  /** Each node's state. `value` is `null` if the node is down. */
  readonly nodes: readonly { readonly name: string; readonly value: string | null; readonly accepted: boolean }[];
}

/** Runs one scenario for each outcome. */
export function runScenarios(): Scenario[] {
  return [
    runScenario("a majority accepts it"),
    runScenario("a condition does not hold", { expect: "db-3" }),
    runScenario("no majority answers", {}, (cluster) => ["B", "C"].forEach((name) => cluster.crash(name))),
  ];
}

/** Proposes a value through A. If `crash` is given, it runs before any peer receives A's accept. */
function runScenario(
  situation: string,
  condition = {},
  crash: ((cluster: VirtualCluster) => void) | null = null,
): Scenario {
  const cluster = new VirtualCluster();
  cluster.propose("A", OLD);
  cluster.run(1000);
  if (crash !== null) cluster.isLost = (_from, _to, { type }) => type === "accept";
  const answers = cluster.propose("A", WANTED, condition, TIMEOUT_MS);
  cluster.run(10);
  crash?.(cluster);
  cluster.run(2 * TIMEOUT_MS);
  const [answer] = answers;
  if (answer?.result !== "proposed") throw new Error(`${situation}: the node has not answered`);
  const nodes = [...cluster.founders.keys()].map((name) => {
    if (!cluster.isUp(name)) return { name, value: null, accepted: false };
    const [read] = cluster.get(name, { local: true });
    if (read?.result !== "value") throw new Error(`${name} has not answered`);
    return { name, value: read.value, accepted: cluster.node(name).paxos.acceptor.acceptedId !== null };
  });
  const { outcome, instanceNumber, text } = answer;
  const printed = outcome === "chosen" ? `chosen ${instanceNumber} ${WANTED}` : `${outcome.replace("_", " ")}: ${text}`;
  return { outcome, situation, printed, nodes };
}

const WIDTH = 330;
const HEIGHT = 236;
const MARGIN = 16;
const LINE = 42;
/** Each outcome's meaning, and what the user should do next. */
const MEANING: Readonly<Record<Scenario["outcome"], readonly [string, string]>> = {
  chosen: ["The value is set.", "Go on."],
  not_chosen: ["It is not set, and never will be.", "Read the value, and decide again."],
  unknown: ["It may be set later, or never.", "Read the value before you try again."],
};

/** Draws the outcomes side by side. */
export function drawOutcomes(scenarios: readonly Scenario[]): string {
  const body = scenarios.flatMap(({ outcome, situation, printed, nodes }, index) => {
    const left = index * WIDTH + MARGIN;
    const text = (y: number, words: string, kind = "") =>
      `<text x="${left + 14}" y="${y}" class="${kind}">${escapeXml(words)}</text>`;
    const boxes = nodes.flatMap(({ name, value, accepted }, at) => {
      const x = left + 14 + at * 94;
      const kind = value === null ? "down" : value === WANTED ? "chosen" : accepted ? "unknown" : "old";
      const has = value === null ? "down" : accepted ? `${value}, ${WANTED}?` : value;
      return [
        `<rect x="${x}" y="76" width="86" height="44" rx="6" class="node ${kind}"/>`,
        `<text x="${x + 43}" y="94" class="middle name">${name}</text>`,
        `<text x="${x + 43}" y="111" class="middle small">${has}</text>`,
      ];
    });
    return [
      `<rect x="${left}" y="${MARGIN}" width="${WIDTH - MARGIN}" height="${
        HEIGHT - MARGIN * 2
      }" rx="8" class="card ${outcome}"/>`,
      text(42, outcome.replace("_", " "), `title ${outcome}`),
      text(62, `when ${situation}`),
      ...boxes,
      ...linesOf(printed).map((line, row) => text(142 + row * 16, line, "printed")),
      text(HEIGHT - LINE - 8, MEANING[outcome][0]),
      text(HEIGHT - LINE + 10, MEANING[outcome][1]),
    ];
  });
  const width = scenarios.length * WIDTH + MARGIN;
  const title = scenarios.map(({ outcome, situation }) => {
    return `${outcome.replace("_", " ")}, when ${situation}: ${MEANING[outcome].join(" ")}`;
  }).join(" ");
  return svg(width, HEIGHT, title, STYLE, [`<rect width="${width}" height="${HEIGHT}" fill="#fff"/>`, ...body]);
}

/** Breaks a long line at a space. */
function linesOf(text: string, width = 38): string[] {
  if (text.length <= width) return [text];
  const at = text.lastIndexOf(" ", width);
  return [text.slice(0, at), ...linesOf(text.slice(at + 1), width)];
}

const STYLE = "text{font:13px system-ui,sans-serif;fill:#24292f}.title{font-size:17px;font-weight:600}" +
  ".card{fill:none;stroke:#d0d7de}.card.chosen{stroke:#1a7f37}.card.unknown{stroke:#bf8700}" +
  ".title.chosen{fill:#1a7f37}.title.unknown{fill:#9a6700}.printed{font:12px ui-monospace,monospace}" +
  ".node{stroke:#afb8c1;fill:#f6f8fa}.node.chosen{fill:#dafbe1;stroke:#1a7f37}.node.unknown{fill:#fff8c5;stroke:#bf8700}" +
  ".node.down{fill:#fff;stroke-dasharray:4}.middle{text-anchor:middle}.name{font-weight:600}.small{font-size:11px}";
