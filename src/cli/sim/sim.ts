import { loadConfiguration } from "../../system/config/configuration.ts";
import { forNode } from "../../system/config/environment.ts";
import { ConfigurationError, isNamed, UsageError } from "../../system/platform/errors.ts";
import { BUGS, findBug } from "../../sim/bugs/index.ts";
import { EXTRA_FAULTS, type ExtraFault } from "../../sim/faults/extra_faults.ts";
import { blockOf } from "../../sim/storms/search.ts";
import type { Subject } from "../../sim/storms/subject.ts";
import { traceStorm } from "../../sim/report/trace.ts";
import { type Given, integerInRange } from "../shared/arguments.ts";
import { type Command, command, EXIT, JSON_OUTPUT } from "../shared/command.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { Progress } from "../shared/progress.ts";
import { loadSubject, type SeedOutcome, type Seeds, type SimJob } from "./job.ts";
import { reportDryRun } from "./dry_run_report.ts";
import { type Shard, sweep } from "./pool.ts";
import { type Finding, labCommand, report, shrinkFailure, type Summary, toJson } from "./finding.ts";
import { asyncWarnings, superHints } from "../../server/user_code/overrides.ts";
import { blamingUserFile, runWarnings } from "./mistakes.ts";
import { withPromiseLimit } from "./time_limit.ts";
import { abortOnStopSignal } from "../shared/signals.ts";
import { withStubbedTimers } from "../../server/user_code/stubbed_globals.ts";
import type { Terminal } from "../shared/terminal.ts";
import { writeTraceFile } from "../shared/simulation.ts";

/** How many seeds to try by default: for the real node, and for a planted bug. */
const DEFAULT_SEEDS = { real: 1000, bug: 20_000 } as const;

/** Keeps the seeds that a storm derives from its own within the safe integer range. */
const MAX_SEED = 2 ** 49;

/** If a planted bug's counterexample has more events than this, `sim` tries more seeds for a shorter one. */
const SHORT_RUN_EVENTS = 20;
const EXTRA_SEEDS = 200;
/** Maximum failures to shrink per block of seeds. Storms in one block give similar counterexamples. */
const SHRINKS_PER_BLOCK = 4;

const DESCRIPTION = {
  name: "sim",
  summary: "run the real node under simulated faults, checking invariants at every step",
  options: {
    "seeds N": `how many storms to run (default: ${DEFAULT_SEEDS.real}; with --bug up to ${DEFAULT_SEEDS.bug})`,
    "seed N": "run only the storm with this seed",
    "nodes N": "number of initial members, 3 to 7 (default: random for each storm)",
    master: "run nodes with a master and clock drift",
    "faults LIST":
      "add rarer faults, separated by commas: store (transactions and expiring keys), clocks (clock jumps), copies (state files restored from older copies), " +
      "corruption (one replica gets a wrong state), disks (disks fill up), " +
      "hosts (clones, moves, old nodes or a lost majority in every storm), " +
      "links (slow links, blocked TCP and large values), load (faults during a stream of requests), " +
      "log (tiny segments and transfers in every storm), " +
      "losses (any number of disks is lost at any time), " +
      "operator (wrong removals, missing volumes, differing lease windows, skipped instances), " +
      "files (configurations disagree on the initial members)",
    "list-bugs": "list the bugs that --bug can plant",
    "bug BUG": "plant this bug, and show what goes wrong",
    "node FILE.ts": "test the state machine or node class that this file exports",
    "from OLD.ts": "start with this deployed build of the state machine, and test the deploy and its migrations",
    "trace FILE": "write the failing run, or the run of --seed, as JSON Lines, which `paxos lab` can open",
    "shard I/N": "run only part I of N, to spread the storms over N hosts",
    ...JSON_OUTPUT,
  },
  help: [
    "A storm is a few simulated seconds of crashes, partitions, disk losses, lost and delayed messages, and membership changes, " +
    "after which the cluster must recover. The same seed always gives the same storm. A run that violates an invariant is shrunk " +
    "to the few events that matter.",
    "For an exhaustive search of a small cluster, use `paxos check`.",
    "Exit codes: 0 no violation, 1 a violation was found, 2 invalid arguments or code that cannot be simulated, 3 interrupted.",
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
  const seeds = readSeeds(given);
  const shard = readShard(given.shard);
  const simulate = (failed?: AbortSignal) => runJob(job, { seeds, shard, failed }, given, terminal);
  return await (job.nodeFile === null ? simulate() : blamingUserFile(job.nodeFile, simulate));
});

/** Which storms to run. */
interface Range {
  readonly seeds: Seeds;
  readonly shard: Shard;
  /** Aborted if the user's code has thrown outside a storm. */
  readonly failed: AbortSignal | undefined;
}

async function runJob(job: SimJob, range: Range, given: Options, terminal: Terminal): Promise<number> {
  const subject = await loadSubject(job);
  const { nodeFile } = job;
  const { createMachine, earlierBuilds: [deployed] = [] } = subject;
  const note = (label: string, lines: readonly string[]) =>
    lines.forEach((line) => terminal.note(escapeForTerminal(`${label}: ${line}`)));
  const ownClass = subject.createMachine === undefined ? subject.nodeClass : undefined;
  if (nodeFile !== null && ownClass) note("warning", asyncWarnings(ownClass, nodeFile));
  // Dry-run a machine even with --seed: shrinking the storm can take minutes, and the dry run may show the bug at
  // once.
  if (nodeFile !== null && createMachine !== undefined) {
    const failure = await withPromiseLimit((finishPromises) =>
      reportDryRun(createMachine, nodeFile, terminal, given, deployed?.createMachine, finishPromises)
    );
    if (failure !== null) return EXIT.no;
  }
  const beginMs = performance.now();
  const summary = await runStorms(job, subject, range);
  const wallMs = performance.now() - beginMs;
  // This runs the user's code, which may print, so it must come before the report.
  const warnings = nodeFile === null || summary.last === null || summary.interrupted
    ? []
    : runWarnings(summary.last.result.genes, subject, nodeFile);
  if (given.trace !== undefined) {
    const traced = summary.finding ?? (given.seed === undefined ? null : summary.last);
    if (traced !== null) writeTrace(given.trace, traced, subject, job);
    else terminal.note("note: no violation was found, so no trace was written; use --seed N to trace a passing run");
  }
  if (given.json) terminal.print(JSON.stringify(toJson(summary, job, wallMs)));
  else {
    report(summary, job, subject, wallMs, terminal);
    const watch = summary.finding && await labCommand(summary.finding, job);
    if (watch !== null) terminal.print(`To watch it in your browser: ${watch}`);
  }
  note("warning", warnings);
  if (nodeFile !== null && ownClass && summary.finding !== null) note("hint", superHints(ownClass, nodeFile));
  if (summary.finding !== null) return EXIT.no;
  return summary.interrupted ? EXIT.unknown : EXIT.done;
}

function listBugs(terminal: Terminal): number {
  const width = Math.max(...BUGS.map(({ name }) => name.length));
  for (const { name, rule, ruleRef, source } of BUGS) {
    terminal.print(`${name.padEnd(width)}  ${rule} (${ruleRef}; ${source})`);
  }
  return EXIT.done;
}

type Options = Given<typeof DESCRIPTION>;

function readJob({ bug, node, from, nodes, master, faults }: Options, terminal: Terminal): SimJob {
  if (bug !== undefined && findBug(bug) === undefined) {
    throw new UsageError(`unknown bug ${JSON.stringify(bug)}: --list-bugs shows the names`);
  }
  if (bug !== undefined && (node !== undefined || master)) {
    throw new UsageError("--bug selects its own node class: omit --node and --master");
  }
  const count = nodes === undefined ? null : integerInRange("--nodes", nodes, 3, 7);
  const nodeFile = node ?? (bug === undefined ? configuredNode(terminal) : null);
  return { bug: bug ?? null, nodeFile, fromFile: from, master, nodes: count, faults: readFaults(faults) };
}

/** Returns the configuration's node file, if any. An unreadable configuration is not fatal to a simulation. */
function configuredNode(terminal: Terminal): string | null {
  try {
    const { node = null, source } = loadConfiguration({ allowsUrls: true, env: forNode((name) => terminal.env(name)) });
    if (node !== null) terminal.note(`note: testing ${node}, configured in ${source}`);
    return node;
  } catch (error) {
    if (error instanceof ConfigurationError) terminal.note(`note: testing the built-in node. ${error.message}`);
    else if (!isNamed(error, "NotCapable")) throw error;
    return null;
  }
}

function readFaults(list: string | undefined): readonly ExtraFault[] {
  if (list === undefined) return [];
  const names = list.split(",");
  const unknown = names.find((name) => !EXTRA_FAULTS.some((fault) => fault === name));
  if (unknown === undefined) return EXTRA_FAULTS.filter((fault) => names.includes(fault));
  const advice = `use ${EXTRA_FAULTS.join(", ")}, or all: --faults ${EXTRA_FAULTS.join(",")}`;
  throw new UsageError(`unknown fault ${JSON.stringify(unknown)}: ${advice}`);
}

function readSeeds({ seed, seeds, shard, bug }: Options): Seeds {
  if (seed !== undefined) {
    if (seeds !== undefined || shard !== undefined) {
      throw new UsageError("--seed runs a single storm: omit --seeds and --shard");
    }
    return { first: integerInRange("--seed", seed, 0, MAX_SEED), count: 1 };
  }
  const fallback = DEFAULT_SEEDS[bug === undefined ? "real" : "bug"];
  return { first: 0, count: seeds === undefined ? fallback : integerInRange("--seeds", seeds, 1, MAX_SEED) };
}

function readShard(shard: string = "1/1"): Shard {
  const parts = /^(\d+)\/(\d+)$/.exec(shard);
  const part = Number(parts?.[1]);
  const of = Number(parts?.[2]);
  if (part >= 1 && part <= of) return { index: part - 1, of };
  throw new UsageError(`invalid --shard ${JSON.stringify(shard)}: use I/N, such as 1/4`);
}

/** Runs seeds until one fails. For a planted bug, continues for a while in search of a short counterexample. */
async function runStorms(job: SimJob, subject: Subject, { seeds, shard, failed }: Range): Promise<Summary> {
  const bug = findBug(job.bug ?? "");
  const { kinds } = bug ?? {};
  const summary: Omit<Summary, "interrupted"> = { seeds: 0, events: 0, virtualMs: 0, last: null, finding: null };
  using progress = new Progress();
  using stop = abortOnStopSignal();
  const shouldContinue = (events: number) => {
    failed?.throwIfAborted();
    progress.show(`shrinking the run of seed ${summary.last?.seed}: ${events} events left`);
    return !stop.signal.aborted;
  };
  const outcomes = sweep(job, subject, seeds, shard);
  let found = 0;
  let seedLimit = Infinity;
  let block = -1;
  let examined = 0;
  for await (const outcome of outcomes) {
    failed?.throwIfAborted();
    const { result } = outcome;
    summary.seeds++;
    summary.last = outcome;
    summary.events += result.events;
    summary.virtualMs += result.virtualMs;
    progress.show(
      `${summary.seeds} of ${Math.ceil(seeds.count / shard.of)} seeds${found === 0 ? "" : `, ${found} failed`}`,
    );
    if (result.violation !== null && (kinds === undefined || kinds.includes(result.violation.kind))) {
      if (++found === 1) seedLimit = 2 * summary.seeds + EXTRA_SEEDS;
      const inBlock = Math.floor(outcome.seed / blockOf(subject));
      examined = inBlock === block ? examined + 1 : 1;
      block = inBlock;
      if (examined <= SHRINKS_PER_BLOCK) {
        // No more seeds are needed, and busy workers would slow shrinking down. A deploy takes too many events for the
        // search for a short run.
        if (job.bug === null || subject.earlierBuilds) await outcomes.return();
        const next = await shrinkFailure(outcome, subject, bug, shouldContinue);
        if (summary.finding === null || lengthOf(next) < lengthOf(summary.finding)) summary.finding = next;
        if (job.bug === null || lengthOf(summary.finding) <= SHORT_RUN_EVENTS) break;
      }
    }
    if (stop.signal.aborted || summary.seeds >= seedLimit) break;
  }
  return { ...summary, interrupted: stop.signal.aborted };
}

function lengthOf({ shrunk }: Finding): number {
  return shrunk?.schedule.events.length ?? Infinity;
}

function writeTrace(path: string, { seed, result }: SeedOutcome, subject: Subject, { bug }: SimJob): void {
  writeTraceFile(path, (write) => withStubbedTimers(() => traceStorm(result.genes, subject, { seed, bug }, write)));
}
