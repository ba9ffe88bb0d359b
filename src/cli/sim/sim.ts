import { loadConfiguration } from "../../config/configuration.ts";
import { ConfigurationError, isNamed, UsageError } from "../../platform/errors.ts";
import { BUGS, findBug } from "../../sim/bugs/index.ts";
import { EXTRA_FAULTS, type ExtraFault } from "../../sim/faults/extra_faults.ts";
import { blockOf } from "../../sim/search.ts";
import type { Subject } from "../../sim/subject.ts";
import { traceStorm } from "../../sim/report/trace.ts";
import { type Given, integerInRange } from "../shared/arguments.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { colours, escapeForTerminal } from "../shared/escape.ts";
import { Progress } from "../shared/progress.ts";
import { loadSubject, type SeedOutcome, type Seeds, type SimJob } from "./job.ts";
import { rehearseFirst } from "./rehearse_first.ts";
import { type Shard, sweep } from "./pool.ts";
import { examine, type Finding, findingLines, replayCommand } from "./story.ts";
import { watchCommand } from "./watching.ts";
import { onStopSignal } from "../shared/signals.ts";
import type { Terminal } from "../shared/terminal.ts";
import { writeTraceFile } from "../shared/trace_file.ts";

/** How many seeds to try by default: for the real node, and for a planted bug. */
const DEFAULT_SEEDS = { real: 1000, bug: 20_000 } as const;

/** A storm derives several seeds from this one, and all of them must be exact. */
const MAX_SEED = 2 ** 49;

/** The longest acceptable story of a bug. If the first story is longer, `sim` searches a while for a shorter one. */
const SHORT_STORY_EVENTS = 20;
const FURTHER_SEEDS = 200;
/** Storms of a block are similar, and so are their stories. This many of a block are examined. */
const STORIES_OF_BLOCK = 4;

/** The work done so far. */
interface Summary {
  seeds: number;
  events: number;
  virtualMs: number;
  last: SeedOutcome | null;
  finding: Finding | null;
  interrupted: boolean;
}

const DESCRIPTION = {
  name: "sim",
  summary: "run the real node through simulated faults, and check each step",
  options: {
    "seeds N": `how many storms to run (default: ${DEFAULT_SEEDS.real}; with --bug up to ${DEFAULT_SEEDS.bug})`,
    "seed N": "run only the storm of this number",
    "nodes N": "how many nodes found the cluster, 3 to 7 (default: each storm decides)",
    master: "run nodes with a master, and clocks that drift",
    "faults LIST":
      "add rarer faults, separated by commas: clocks (somebody sets them), copies (older copies of state files come back), " +
      "files (configurations name different founders), versions (some nodes run the first release, and are upgraded)",
    "list-bugs": "list the rules that --bug can switch off",
    "bug BUG": "switch off the rule of this name, and show what goes wrong",
    "node FILE.ts": "test your own state machine or node class, which this file exports",
    "trace FILE": "write the run that breaks a rule, or the run of --seed, as JSON Lines; `paxos lab` can show it",
    "shard I/N": "run only part I of N, to spread the storms over N machines",
    json: "print one JSON object",
  },
  help: [
    "A storm is a few simulated seconds of crashes, cut connections, lost disks, lost and late messages, and new members. Then the " +
    "cluster must recover. The same number always gives the same storm. If a run breaks a rule, it is reduced to the few events that " +
    "matter.",
    "To try everything that can happen in a small cluster: `paxos check`.",
    "Exit codes: 0 no rule breaks, 1 a rule breaks, 3 interrupted.",
  ],
  examples: {
    "paxos sim": "a thousand storms",
    "paxos sim --bug own-value-wins": "see what one rule is for",
    "paxos sim --seed 7 --trace run.jsonl": "write one run to a file",
  },
} as const;

export const sim: Command = command(DESCRIPTION, async (given, terminal) => {
  if (given["list-bugs"]) return listBugs(terminal);
  const job = readJob(given, terminal);
  const [seeds, shard] = [readSeeds(given), readShard(given.shard)];
  const subject = await loadSubject(job);
  // A seed repeats a storm, and the rehearsal comes before all storms.
  if (subject.createMachine !== undefined && given.seed === undefined) {
    const mistake = rehearseFirst(subject.createMachine, terminal, given.json);
    if (mistake !== null) return EXIT.no;
  }
  const beginMs = performance.now();
  const summary = await storm(job, subject, seeds, shard);
  const wallMs = performance.now() - beginMs;
  if (given.trace !== undefined) {
    const traced = summary.finding ?? (given.seed === undefined ? null : summary.last);
    if (traced !== null) writeTrace(given.trace, traced, subject, job);
    else terminal.note("note: no rule was broken, so no trace was written; --seed N traces the run of a seed");
  }
  if (given.json) terminal.print(JSON.stringify(toJson(summary, job, wallMs)));
  else {
    report(summary, job, subject, wallMs, terminal);
    const watch = summary.finding && await watchCommand(summary.finding, job);
    if (watch !== null) terminal.print(`To watch it in your browser: ${watch}`);
  }
  if (summary.finding !== null) return EXIT.no;
  return summary.interrupted ? EXIT.unknown : EXIT.done;
});

function listBugs(terminal: Terminal): number {
  const width = Math.max(...BUGS.map(({ name }) => name.length));
  for (const { name, rule, ruleRef, source } of BUGS) {
    terminal.print(`${name.padEnd(width)}  ${rule} (${ruleRef}; ${source})`);
  }
  return EXIT.done;
}

type Options = Given<typeof DESCRIPTION>;

function readJob({ bug, node, nodes, master, faults }: Options, terminal: Terminal): SimJob {
  if (bug !== undefined && findBug(bug) === undefined) {
    throw new UsageError(`--bug is ${JSON.stringify(bug)}: --list-bugs shows the names`);
  }
  if (bug !== undefined && (node !== undefined || master)) {
    throw new UsageError("--bug brings its own nodes: leave --node and --master out");
  }
  const count = nodes === undefined ? null : integerInRange("--nodes", nodes, 3, 7);
  const nodeFile = node ?? (bug === undefined ? configuredNode(terminal) : null);
  return { bug: bug ?? null, nodeFile, master, nodes: count, faults: readFaults(faults) };
}

/** Storms need no cluster, so they also run without a configuration that can be read. */
function configuredNode(terminal: Terminal): string | null {
  try {
    const { node = null, source } = loadConfiguration({ env: (name) => terminal.env(name) });
    if (node !== null) terminal.note(`note: tests ${node}, which ${source} names`);
    return node;
  } catch (error) {
    if (error instanceof ConfigurationError) terminal.note(`note: tests the usual node. ${error.message}`);
    else if (!isNamed(error, "NotCapable")) throw error;
    return null;
  }
}

function readFaults(list: string | undefined): readonly ExtraFault[] {
  if (list === undefined) return [];
  const names = list.split(",");
  const unknown = names.find((name) => !EXTRA_FAULTS.some((fault) => fault === name));
  if (unknown === undefined) return EXTRA_FAULTS.filter((fault) => names.includes(fault));
  throw new UsageError(
    `--faults names ${JSON.stringify(unknown)}: use ${EXTRA_FAULTS.join(", ")}, or all: --faults ${
      EXTRA_FAULTS.join(",")
    }`,
  );
}

function readSeeds({ seed, seeds, shard, bug }: Options): Seeds {
  if (seed !== undefined) {
    if (seeds !== undefined || shard !== undefined) {
      throw new UsageError("--seed is one seed: leave --seeds and --shard out");
    }
    return { first: integerInRange("--seed", seed, 0, MAX_SEED), count: 1 };
  }
  const fallback = DEFAULT_SEEDS[bug === undefined ? "real" : "bug"];
  return { first: 0, count: seeds === undefined ? fallback : integerInRange("--seeds", seeds, 1, MAX_SEED) };
}

function readShard(shard: string = "1/1"): Shard {
  const parts = /^(\d+)\/(\d+)$/.exec(shard);
  const [part, of] = [Number(parts?.[1]), Number(parts?.[2])];
  if (part >= 1 && part <= of) return { index: part - 1, of };
  throw new UsageError(`--shard is ${JSON.stringify(shard)}: use I/N, as in 1/4`);
}

/** Tries seeds until a rule is broken. For a planted bug, continues until the story is short. */
async function storm(job: SimJob, subject: Subject, seeds: Seeds, shard: Shard): Promise<Summary> {
  const { kinds } = findBug(job.bug ?? "") ?? {};
  const summary: Summary = {
    seeds: 0,
    events: 0,
    virtualMs: 0,
    last: null,
    finding: null,
    interrupted: false,
  };
  const progress = new Progress();
  const interrupt = () => void (summary.interrupted = true);
  const ignore = onStopSignal(interrupt);
  try {
    let [found, enough] = [0, Infinity];
    let [block, examined] = [-1, 0];
    for await (const outcome of sweep(job, subject, seeds, shard)) {
      const { result } = outcome;
      summary.seeds++;
      summary.last = outcome;
      summary.events += result.events;
      summary.virtualMs += result.virtualMs;
      progress.show(
        `${summary.seeds} of ${Math.ceil(seeds.count / shard.of)} seeds${found === 0 ? "" : `, ${found} break a rule`}`,
      );
      if (result.violation !== null && (kinds === undefined || kinds.includes(result.violation.kind))) {
        if (++found === 1) enough = 2 * summary.seeds + FURTHER_SEEDS;
        const inBlock = Math.floor(outcome.seed / blockOf(subject));
        examined = inBlock === block ? examined + 1 : 1;
        block = inBlock;
        if (examined <= STORIES_OF_BLOCK) {
          summary.finding = shorter(summary.finding, examine(outcome, subject, findBug(job.bug ?? "")));
          if (job.bug === null || lengthOf(summary.finding) <= SHORT_STORY_EVENTS) break;
        }
      }
      if (summary.interrupted || summary.seeds >= enough) break;
    }
  } finally {
    ignore();
    progress.clear();
  }
  return summary;
}

function lengthOf({ shrunk }: Finding): number {
  return shrunk?.schedule.events.length ?? Infinity;
}

function shorter(best: Finding | null, next: Finding): Finding {
  return best === null || lengthOf(next) < lengthOf(best) ? next : best;
}

function writeTrace(path: string, { seed, result }: SeedOutcome, subject: Subject, { bug }: SimJob): void {
  writeTraceFile(path, (write) => traceStorm(result.genes, subject, { seed, bug }, write));
}

function toJson({ seeds, events, virtualMs, finding }: Summary, job: SimJob, wallMs: number): unknown {
  const violations = finding === null ? [] : [{
    seed: finding.seed,
    kind: finding.result.violation!.kind,
    message: finding.result.violation!.message,
    replay: replayCommand(finding.seed, job),
  }];
  return { seeds, events, virtual_ms: Math.round(virtualMs), wall_ms: Math.round(wallMs), violations };
}

function report(
  { seeds, events, virtualMs, finding, interrupted }: Summary,
  job: SimJob,
  subject: Subject,
  wallMs: number,
  terminal: Terminal,
): void {
  const bug = findBug(job.bug ?? "");
  const style = { escape: escapeForTerminal, ...colours(terminal.isInteractive, terminal.env("NO_COLOR")) };
  const lines = finding === null ? [] : findingLines(finding, job, bug, subject, style);
  for (const line of lines) terminal.print(line);
  if (lines.length > 0) terminal.print("");
  const done = `${seeds} seed${seeds === 1 ? "" : "s"}, ${events} events, ` +
    `${(virtualMs / 60_000).toFixed(1)} virtual minutes in ${(wallMs / 1000).toFixed(1)} s`;
  const end = interrupted ? ", interrupted" : "";
  if (finding !== null) terminal.print(`${done}${end}: seed ${finding.seed} breaks a rule.`);
  else if (job.bug === null) terminal.print(`${done}${end}: no rule was broken.`);
  else terminal.print(`${done}${end}: the bug ${job.bug} was not found. More seeds may find it: --seeds N.`);
}
