// Runs the same application work on PostgreSQL, Valkey and paxos, each with three durable copies on the disk of TMPDIR.
// It runs in a network namespace, which needs root on Linux, and takes postgres and valkey-server from the PATH.
//
//   deno task bench apps [--against VERSION|CHECKOUT]... [--only REGEXP] [--systems postgres,valkey,paxos] [--details]
//                        [--rounds 11] [--seconds 1] [--accounts 100000] [--items 200000]
//
// `--only` selects rows by their title, and `--systems` columns. Each `--against` adds a version with its own client.
// `--details` adds CPU times and latencies. `--seconds` is the length of a
// round. The shop starts with a tenth of `--items`, and as many are converted beside callers. The rates of every round
// go to stderr. The exit code is 1 after a failed call or a wrong result.
import { parseArgs } from "node:util";
import { selfCommand } from "../../../src/cli/shared/self.ts";
import { enterPrivateNetwork } from "../../network/shaping.ts";
import { optionsOf } from "../../torture/deploys/script.ts";
import { parseCount, selectRows } from "../selection.ts";
import { figure } from "../table.ts";
import { fetchPackagesOf, serverOf } from "../versions.ts";
import type { System } from "./database.ts";
import { paxosSystem } from "./paxos.ts";
import { openPostgres } from "./postgres.ts";
import { findPostgres, startPostgresCluster } from "./postgres_cluster.ts";
import { versionOf } from "./processes.ts";
import { formatResults, type Ratio } from "./report.ts";
import { HOT_ACCOUNTS, rowsOf } from "./rows.ts";
import { measureRows, type Result } from "./schedule.ts";
import { valkeySystem } from "./valkey.ts";

const SYSTEMS = new Map<string, () => System>([
  ["postgres", () => postgresSystem() ?? missing("PostgreSQL", "postgresql")],
  ["valkey", () => valkeySystem() ?? missing("Valkey", "valkey-server")],
  ["paxos", () => paxosSystem("`paxos`", selfCommand(["serve"]).args.slice(0, -1))],
]);

/** Returns `undefined` if PostgreSQL is not installed. */
function postgresSystem(): System | undefined {
  const bin = findPostgres();
  return bin === undefined ? undefined : {
    heading: `PostgreSQL ${versionOf(`${bin}/postgres`)}`,
    start: async (app, stack) => openPostgres(await startPostgresCluster(bin, stack), app),
  };
}

function missing(peer: string, packageName: string): never {
  throw new Error(
    `${peer} is not on the PATH: install ${packageName}, for example from conda-forge, or leave it out of --systems`,
  );
}

const { names, against, details, ...plan } = optionsOf("tests/bench/apps/run.ts", () => {
  const { values } = parseArgs({
    args: Deno.args,
    options: {
      against: { type: "string", multiple: true, default: [] },
      only: { type: "string", default: "" },
      systems: { type: "string", default: [...SYSTEMS.keys()].join() },
      details: { type: "boolean", default: false },
      rounds: { type: "string", default: "11" },
      seconds: { type: "string", default: "1" },
      accounts: { type: "string", default: "100000" },
      items: { type: "string", default: "200000" },
    },
  });
  const names = values.systems.split(",");
  if (!names.every((name) => SYSTEMS.has(name))) {
    throw new Error("--systems takes postgres, valkey or paxos, as in --systems postgres,paxos");
  }
  const seconds = Number(values.seconds);
  if (!(seconds > 0 && Number.isFinite(seconds))) throw new Error("--seconds takes a positive number");
  const accounts = parseCount("accounts", values.accounts);
  if (accounts < HOT_ACCOUNTS) throw new Error(`--accounts takes at least ${HOT_ACCOUNTS}`);
  return {
    names,
    against: values.against,
    details: values.details,
    seconds,
    rounds: parseCount("rounds", values.rounds),
    rows: selectRows(rowsOf(accounts, parseCount("items", values.items)), values.only),
    systems: names.map((name) => SYSTEMS.get(name)!()),
  };
});

await enterPrivateNetwork({ removesTemporaryFiles: true, prepare: () => fetchPackagesOf(against) });
await using stack = new AsyncDisposableStack();
for (const version of against) {
  const program = await serverOf(version, stack).catch((error) => {
    console.error(`error: cannot use --against ${version}: ${error.message}`);
    Deno.exit(2);
  });
  plan.systems.push(paxosSystem(version, program));
}
const headings = plan.systems.map(({ heading }) => heading);

const results: Result[] = [];
for await (const result of measureRows(plan)) {
  results.push(result);
  console.error(result.row.title);
  result.rounds.forEach((rounds, i) => {
    const pool = rounds[0]!.poolSize ? ` (${rounds[0]!.poolSize} connections)` : "";
    console.error(`  ${headings[i]}${pool}: ${rounds.map(({ perSecond }) => figure(perSecond)).join("  ")}`);
  });
}

const ours = names.indexOf("paxos");
const ratios: Ratio[] = [
  { heading: "`paxos` ÷ PostgreSQL", of: ours, to: names.indexOf("postgres") },
  ...against.map((version, i) => ({ heading: `\`paxos\` ÷ ${version}`, of: ours, to: names.length + i })),
].filter(({ of, to }) => of >= 0 && to >= 0);
console.log(formatResults(headings, ratios, results, details).join("\n\n"));
