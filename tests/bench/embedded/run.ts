// Measures calls at three nodes that are embedded in Node.js, beside PostgreSQL and pg-boss. Each system has three
// durable copies on the disk of TMPDIR. It runs in a network namespace, which needs root on Linux, and takes node and
// postgres from the PATH.
//
//   deno task bench embedded [--against VERSION|CHECKOUT]... [--only REGEXP] [--details]
//                            [--rounds 5] [--seconds 0.6] [--accounts 100000] [--orders 20000]
//
// Each version runs the npm package of its last commit. `--only` selects rows by
// their title. `--details` adds CPU times and latencies. `--seconds` is the length of a round; actions have at most
// three rounds, of three times that. The rates of every round go to stderr. The exit code is 1 after a failed call or a
// wrong result.
import { parseArgs } from "node:util";
import { enterPrivateNetwork } from "../../network/shaping.ts";
import { optionsOf } from "../../torture/deploys/script.ts";
import { requireNodeJs, versionOf } from "../../torture/node_js_project.ts";
import { startPaxos } from "../actions/paxos.ts";
import { startPgBoss } from "../actions/pg_boss.ts";
import { measureQueues } from "../actions/schedule.ts";
import type { Round } from "../apps/measure.ts";
import { requirePostgres } from "../apps/postgres_cluster.ts";
import { formatResults } from "../apps/report.ts";
import { parseCount, selectRows } from "../selection.ts";
import { figure } from "../table.ts";
import { projectsOf } from "./projects.ts";
import { ROWS } from "./rows.ts";
import { measureCalls } from "./schedule.ts";
import { paxosSystem, postgresSystem, versionForActions } from "./systems.ts";

const ACTIONS = { maxRounds: 3, jobsPerSecond: 5000 };

const { against, details, rows, bin, ...plan } = optionsOf("tests/bench/embedded/run.ts", () => {
  const { values } = parseArgs({
    args: Deno.args,
    options: {
      against: { type: "string", multiple: true, default: [] },
      only: { type: "string", default: "" },
      details: { type: "boolean", default: false },
      rounds: { type: "string", default: "5" },
      seconds: { type: "string", default: "0.6" },
      accounts: { type: "string", default: "100000" },
      orders: { type: "string", default: "20000" },
    },
  });
  const seconds = Number(values.seconds);
  if (!(seconds > 0 && Number.isFinite(seconds))) throw new Error("--seconds takes a positive number");
  const accounts = parseCount("accounts", values.accounts);
  if (accounts < 2) throw new Error("--accounts takes at least 2");
  return {
    against: values.against,
    details: values.details,
    rows: selectRows(ROWS, values.only),
    rounds: parseCount("rounds", values.rounds),
    seconds,
    accounts,
    orders: parseCount("orders", values.orders),
    bin: requirePostgres(),
  };
});

const nodeJs = requireNodeJs();
const projects = await projectsOf(against).catch((error) => {
  console.error(`error: cannot install the packages: ${error.message}`);
  Deno.exit(2);
});
await enterPrivateNetwork({ removesTemporaryFiles: true });
const systems = [
  postgresSystem(bin, projects.at(-1)!, nodeJs),
  ...projects.map((project) => paxosSystem(project, nodeJs)),
];
const headings = systems.map(({ heading }) => heading);
const results = new Map<object, Round[][]>();

const callRows = rows.filter((row) => "operation" in row);
for (const group of Map.groupBy(callRows, (row) => row.hasMaster).values()) {
  for await (const [row, measured] of measureCalls({ ...plan, systems }, group)) {
    results.set(row, measured);
    console.error(row.title);
    measured.forEach((own, i) => {
      const pool = own[0]?.poolSize ? ` (${own[0].poolSize} connections)` : "";
      console.error(`  ${headings[i]}${pool}: ${own.map(({ perSecond }) => figure(perSecond)).join("  ")}`);
    });
  }
}

const actionRows = rows.filter((row) => "concurrency" in row);
if (actionRows.length > 0) {
  await using stack = new AsyncDisposableStack();
  const queues = [await startPgBoss(bin, stack)];
  for (const project of projects) queues.push(await startPaxos(stack, await versionForActions(project, nodeJs)));
  const seconds = 3 * plan.seconds;
  const jobs = Math.ceil(ACTIONS.jobsPerSecond * seconds);
  const lengths = { jobs, rounds: Math.min(plan.rounds, ACTIONS.maxRounds), seconds, warmUpSeconds: 2 * seconds };
  for (const row of actionRows) {
    console.error(row.title);
    results.set(row, await measureQueues(queues, { ...lengths, concurrency: row.concurrency }));
  }
}

const ratios = ["PostgreSQL", ...against].map((to, i) => ({
  heading: `\`paxos\` ÷ ${to}`,
  of: projects.length,
  to: i,
}));
const tables = formatResults(headings, ratios, rows.map((row) => ({ row, rounds: results.get(row)! })), details);
console.log([versionOf(nodeJs), ...tables].join("\n\n"));
