// Measures a state machine's transfers in both modes, on the disk of TMPDIR: among ten accounts beside etcd, and among
// many beside plain puts. It runs in a network that has only loopback, which needs root on Linux.
//
//   deno task bench commands [--keys 1000000] [--rounds 3] [--seconds 2] [--only hot|many] [--etcd PATH]
//     [--profile | --against VERSION]
//
// `--profile` prints where the nodes spend their time, which slows them down. `--against` only compares the ten
// accounts with another version.
import { parseArgs } from "node:util";
import { fromFileUrl } from "../../src/system/platform/paths.ts";
import { assertEquals } from "../assert.ts";
import { enterPrivateNetwork } from "../network/shaping.ts";
import { until } from "../support/until.ts";
import { EtcdBank, PaxosBank, RETRIES, type Round } from "./banks.ts";
import { type PaxosContestant, paxosContestant } from "./contestants.ts";
import { CLIENTS, DataSet } from "./data_set.ts";
import { EtcdCluster, etcdVersion } from "./etcd_cluster.ts";
import { EtcdConnection } from "./etcd_connection.ts";
import { Profile } from "./profile.ts";
import { cpuMsOf, type PaxosOptions } from "./systems.ts";
import { formatTable, median, ratioCell, rounded, type Table, withBestInBold } from "./table.ts";
import { fetchPackagesOf, passV8FlagsToPrograms, printComparisons, serverOf } from "./versions.ts";

const MODES = [{ name: "Default", flags: [] }, { name: "`--master`", flags: ["--master"] }];
const BANK = { machine: fromFileUrl(new URL("../machine/examples/bank.ts", import.meta.url)) };
const HOT_ACCOUNTS = 10;
const WARM_UPS = 2;
/** The length of a balance. */
const VALUE_BYTES = 10;

function parseOptions() {
  try {
    const { values } = parseArgs({
      args: Deno.args,
      options: {
        keys: { type: "string", default: "1000000" },
        rounds: { type: "string", default: "3" },
        seconds: { type: "string", default: "2" },
        only: { type: "string" },
        etcd: { type: "string", default: "etcd" },
        against: { type: "string" },
        profile: { type: "boolean" },
      },
    });
    const number = (name: keyof typeof values, min: number, max: number) => {
      const value = Number(values[name]);
      if (Number.isInteger(value) && value >= min && value <= max) return value;
      throw new Error(`--${name} takes a whole number from ${min} to ${max}`);
    };
    if (![undefined, "hot", "many"].includes(values.only)) throw new Error("--only takes hot or many");
    if (values.profile && values.against) {
      throw new Error("--profile and --against exclude each other");
    }
    const keys = number("keys", 1000, 1_800_000);
    const rounds = number("rounds", 1, 100);
    return { ...values, keys, rounds, roundMs: 1000 * number("seconds", 1, 3600) };
  } catch (error) {
    console.error(`error: ${(error as Error).message}\nThe options are at the top of tests/bench/commands.ts.`);
    Deno.exit(2);
  }
}

interface Workload {
  readonly title: string;
  readonly system: PaxosContestant | EtcdCluster;
  run(ms: number): Promise<Round>;
}

interface Result {
  readonly title: string;
  readonly rates: number[];
  readonly rate: number;
  readonly cpuUs: number;
}

async function start(
  stack: AsyncDisposableStack,
  flags: string[],
  more: Pick<PaxosOptions, "machine" | "program"> = {},
) {
  const profiled = options.profile && { program: import.meta.resolve("./profiled_node.ts") };
  return stack.use(await paxosContestant(flags, { ...more, ...profiled }));
}

/** A node that lags would work during the next workload's turn. */
async function settle({ cluster }: PaxosContestant): Promise<void> {
  for (const node of cluster.names) {
    const read = () => cluster.client.kv.get("absent", { node });
    await until(`node ${node} serves a read`, read, { holds: ({ outcome }) => outcome === "value" });
  }
}

/** The workloads take turns, in an order that rotates. Returns their medians. */
async function race(workloads: readonly Workload[]): Promise<Result[]> {
  const all = workloads.map((workload) => ({ ...workload, rates: [] as number[], cpuUs: [] as number[] }));
  for (let round = -WARM_UPS; round < options.rounds; round++) {
    for (const turn of all.keys()) {
      const { title, system, run, rates, cpuUs } = all.at((round + turn) % all.length)!;
      const isEtcd = system instanceof EtcdCluster;
      const pids = isEtcd ? system.children.map(({ pid }) => pid) : system.pids();
      const profile = options.profile && !isEtcd && round === options.rounds - 1 ? new Profile() : undefined;
      const cpuMs = await cpuMsOf(pids);
      const { writes, ms } = await (profile?.record(pids, () => run(options.roundMs)) ?? run(options.roundMs));
      if (profile) console.error(`${title}\n${profile}`);
      if (!isEtcd) await settle(system);
      if (round < 0) continue;
      rates.push(1000 * writes / ms);
      cpuUs.push(1000 * (await cpuMsOf(pids) - cpuMs) / writes);
    }
  }
  return all.map(({ title, rates, cpuUs }) => ({ title, rates, rate: median(rates), cpuUs: median(cpuUs) }));
}

async function hotAccounts(): Promise<Table> {
  await using stack = new AsyncDisposableStack();
  const etcd = stack.adopt(EtcdCluster.start(options.etcd), (cluster) => cluster.close());
  const connection = stack.adopt(await EtcdConnection.open(await etcd.leader()), (opened) => opened.close());
  const theirs = new EtcdBank(connection, HOT_ACCOUNTS);
  const ours: PaxosBank[] = [];
  for (const { flags } of MODES) ours.push(new PaxosBank(await start(stack, flags, BANK), HOT_ACCOUNTS));
  for (const bank of [theirs, ...ours]) await bank.open();
  const name = etcdVersion(options.etcd);
  const results = await race([
    ...RETRIES.map((how): Workload => ({ title: `${name}: ${how}`, system: etcd, run: (ms) => theirs.run(how, ms) })),
    ...ours.map((bank, i): Workload => ({ title: MODES[i]!.name, system: bank.system, run: (ms) => bank.run(ms) })),
  ]);
  for (const bank of [theirs, ...ours]) await bank.audit();
  const best = Math.max(...results.slice(0, RETRIES.length).map(({ rate }) => rate));
  const rates = withBestInBold(results.map(({ rate }) => rate), "higher");
  const costs = withBestInBold(results.map(({ cpuUs }) => cpuUs), "lower");
  return [
    ["System", "Transfers per second", "Rate ÷ etcd's best", "CPU time per transfer, µs"],
    ...results.map(({ title, rate }, i) => [title, rates[i]!, ratioCell(rate, best), costs[i]!]),
  ];
}

async function compareWith(version: string): Promise<void> {
  const comparisons = [];
  for (const { name, flags } of MODES) {
    await using stack = new AsyncDisposableStack();
    const banks: PaxosBank[] = [];
    for (const more of [BANK, { ...BANK, program: await serverOf(version, stack) }]) {
      banks.push(new PaxosBank(await start(stack, flags, more), HOT_ACCOUNTS));
    }
    for (const bank of banks) await bank.open();
    const [ours, theirs] = await race(
      banks.map((bank) => ({ title: name, system: bank.system, run: (ms) => bank.run(ms) })),
    );
    for (const bank of banks) await bank.audit();
    comparisons.push({ title: "Transfers per second", mode: name, ours: ours!.rates, theirs: theirs!.rates });
  }
  printComparisons(version, comparisons);
}

async function manyAccountsIn(flags: string[]): Promise<Result[]> {
  await using stack = new AsyncDisposableStack();
  const plain = await start(stack, flags);
  const system = await start(stack, flags, BANK);
  const bank = new PaxosBank(system, options.keys);
  const alone = new DataSet(plain, options.keys, VALUE_BYTES);
  // Puts cannot write accounts, and a second million would exceed the limit on keys.
  const beside = new DataSet(system, Math.floor(options.keys / 10), VALUE_BYTES);
  await Promise.all([bank.open().then(() => beside.load()), alone.load()]);
  // Loading repeats a transaction that times out.
  alone.failed = beside.failed = 0;
  const results = await race([
    { title: "transfer", system, run: (ms) => bank.run(ms) },
    { title: "put, without a machine", system: plain, run: (ms) => alone.run("put", CLIENTS, { seconds: ms / 1000 }) },
    { title: "put, beside the machine", system, run: (ms) => beside.run("put", CLIENTS, { seconds: ms / 1000 }) },
  ]);
  assertEquals(alone.failed + beside.failed, 0, "puts have failed");
  await bank.audit();
  return results;
}

async function manyAccounts(): Promise<Table> {
  const rows = [["Mode", "Operation", "Per second", "Transfer rate ÷ put rate", "CPU time per operation, µs"]];
  for (const { name, flags } of MODES) {
    const results = await manyAccountsIn(flags);
    for (const [i, { title, rate, cpuUs }] of results.entries()) {
      rows.push([name, title, rounded(rate), i === 0 ? "" : (results[0]!.rate / rate).toFixed(2), rounded(cpuUs)]);
    }
  }
  return rows;
}

const options = parseOptions();
await enterPrivateNetwork({ prepare: () => fetchPackagesOf(options.against === undefined ? [] : [options.against]) });
if (options.profile) passV8FlagsToPrograms();
if (options.against !== undefined) await compareWith(options.against);
else {
  if (options.only !== "many") console.log(`${formatTable(await hotAccounts())}\n`);
  if (options.only !== "hot") console.log(formatTable(await manyAccounts()));
}
