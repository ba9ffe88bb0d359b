// Compares the table of findings with what the probes, the commands and the documented alerts make of each finding.
import { type DocumentedCode, FINDINGS } from "./findings_catalog.ts";
import { diagnoseUnresponsive, type NodeProbe } from "../../src/cli/doctor/diagnosis.ts";
import { findingLines, FINDINGS_PAGE } from "../../src/cli/doctor/doctor.ts";
import { isAboutSpace } from "../../src/cli/status.ts";
import { codeOf, findingsOf, noticesOf } from "../../src/client/diagnosis/findings.ts";
import type { NodeReport } from "../../src/client/diagnosis/reports.ts";
import { type Diagnostic, diagnostic, type DiagnosticCode } from "../../src/protocol/diagnostic.ts";
import type { StatusResult } from "../../src/protocol/requests.ts";
import { REACH_MS } from "../../src/node/status/health.ts";
import { MAX_KEYS } from "../../src/store/limits.ts";
import { type NodeFinding, nodeFindings, publicStatus } from "../../src/server/http/findings.ts";
import { Health } from "../../src/server/http/health.ts";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { read } from "../support/documents.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { findingsPage } from "./findings_page.ts";

interface Scene {
  readonly fault?: (cluster: VirtualCluster) => void;
  /** Overrides for the status of node A, whose probes are checked. */
  readonly status?: Partial<StatusResult>;
  /** What `doctor` sees of a node that is down. */
  readonly probe?: Partial<NodeProbe>;
}

function reportsOf({ fault, status }: Scene): NodeReport[] {
  const cluster = new VirtualCluster();
  const ask = () => {
    const request = (
      name: string,
    ) => ({ operation: "status", requestId: `+${name}${cluster.nowMs}`, reach: true } as const);
    const asked = ["A", "B", "C"].map((name) => ({
      name,
      answers: cluster.isUp(name) ? cluster.request(name, request(name)) : [],
    }));
    cluster.run(3 * REACH_MS);
    return asked;
  };
  // The first round lets the cluster settle.
  ask();
  fault?.(cluster);
  return ask().map(({ name, answers: [answer] }) => ({
    name,
    status: answer?.result === "status" ? { ...answer, ...(name === "A" && status) } : null,
  }));
}

type Setup = (code: string) => Scene;

const USAGE = { bytes: 0, maxBytes: 1000, keys: 0, leases: 0, leaseBytes: 0, maxLeaseBytes: 1000 };
const NO_VOTE = { votes: false, voters: ["B", "C"] };

const having = (status: Partial<StatusResult>): Setup => () => ({ status });
const about = (name: string | null, more: Partial<StatusResult> = {}): Setup => (code) => ({
  status: { ...more, troubles: [diagnostic(code as DiagnosticCode, name, "what", "advice")] },
});
const down = (probe: Partial<NodeProbe>): Setup => () => ({ fault: (cluster) => cluster.crash("C"), probe });
const cut = (...links: string[]): Setup => () => ({
  fault: (cluster) => cluster.isLost = (from, to) => links.includes(from + to),
});
const low = (resource: string): Setup =>
  having({ capacity: [{ resource, level: "warning", limitBytes: 1, neededBytes: 1, neededAtQuotaBytes: 2 }] });
const refused: Setup = (code) => ({ status: { refusals: [{ code, text: "what", next: "advice" }] } });
const noticed: Setup = (code) => ({ status: { notices: [{ code, text: "what", next: "advice" }] } });

const TIMERS = { failed: 0, dropped: 0, names: [], waiting: [] };

/** The codes that are left out are refusals. `null` marks what only `doctor` finds, and not in any status. */
const SETUPS: Record<Exclude<DocumentedCode, `${"out_of" | "token"}_${string}`>, Setup | null> = {
  agreement_broken: having({ value: "another" }),
  blocked_tcp: null,
  busy_machine: refused,
  call_suspended: refused,
  checking_items: about("A"),
  clock_jump: about("A"),
  closed_keys: about(null),
  credentials: having({
    credentials: { tokens: null, certificateExpiresMs: null, warnings: [{ text: "", next: "" }] },
  }),
  cut_connection: cut("AB", "BA"),
  damaged_state: down({ port: "free", state: "damaged" }),
  different_builds: refused,
  diverged: about(null),
  duplicate_node: about("A", NO_VOTE),
  edited_migration: refused,
  fatal_call: refused,
  failed_timers: having({ timers: { ...TIMERS, failed: 1 } }),
  failing_actions: having({ timers: { ...TIMERS, retrying: { count: 1, failedAttempts: 2, names: ["a"] } } }),
  full_disk: null,
  full_keys: having({ usage: { ...USAGE, keys: MAX_KEYS } }),
  full_leases: having({ usage: { ...USAGE, leaseBytes: 800 } }),
  full_store: having({ usage: { ...USAGE, bytes: 900 } }),
  hangs: down({ isLocked: true, process: null }),
  held_actions: having({ timers: { ...TIMERS, held: 1 } }),
  index_building: about("A"),
  index_failed: about("A"),
  index_halted: about("A"),
  kept_state: about("A"),
  large_packets_dropped: null,
  lasting_locks: null,
  lookup_failed: about("C"),
  low_disk: low("disk"),
  low_heap: low("heap"),
  low_memory: low("memory"),
  majority_lost: () => ({
    fault: (cluster) => {
      for (const name of ["B", "C"]) cluster.crash(name);
      for (const name of ["B", "C"]) {
        cluster.wipe(name);
        cluster.start(name);
      }
    },
  }),
  majority_unknown: about(null),
  migration_halted: about(null),
  migration_mistake: about("A"),
  waiting_actions: having({ timers: { ...TIMERS, waiting: [{ name: "a", reason: "no_worker" }] } }),
  misfit_items: about("A"),
  missing_command: having({ timers: { ...TIMERS, waiting: [{ name: "a", reason: "missing" }] } }),
  newer_copy: about("C"),
  newer_file: refused,
  no_quorum: cut("AB", "AC"),
  no_room: having({ noRoom: [{ name: "A", resource: "disk" }] }),
  no_usable_file: refused,
  not_a_member: about("A", NO_VOTE),
  not_running: down({ port: "free", state: "usable" }),
  older_file: refused,
  older_majority: about("A"),
  one_way_connection: cut("AB"),
  other: having({ troubles: [{ kind: "other", about: "A", text: "what" }] }),
  other_configuration: about("C"),
  other_file: refused,
  other_machine: about("A", NO_VOTE),
  other_protocol: about("C"),
  outvoted: about("A", { ...NO_VOTE, outvoted: true }),
  port_in_use: down({}),
  proposals_exhausted: about(null),
  replaced_cluster: about("C"),
  restoring: about(null),
  separate_clusters: about("C"),
  slow_disk: about("A"),
  stalled: about("A"),
  stood_still: about("A"),
  stopped: down({ isLocked: true, process: { pid: 1, isStopped: true } }),
  switch_due: about("A"),
  switch_failed: about(null),
  time_ahead: having({ timeAheadMs: 60_000 }),
  unbound_calls: noticed,
  undeclared_collection: noticed,
  unfit_file: about("A"),
  unlisted_calls: noticed,
  unreachable: down({ port: "elsewhere" }),
  unusable_secret: about("A"),
  unused_segments: null,
  unversioned_timers: noticed,
  unwritable_directory: null,
  volatile_state: having({ volatileFileSystem: "tmpfs" }),
  waiting: about("A", NO_VOTE),
  waiting_timers: having({ timers: { ...TIMERS, waiting: [{ name: "a", reason: "no_room" }] } }),
  not_created: about("A", NO_VOTE),
  waits_for_all: about("A", NO_VOTE),
  write_refused: refused,
  wrong_secret: about("C"),
};

/** Evaluates the label matchers of the guide's rules on `paxos_findings`. */
function alertsOn(findings: readonly NodeFinding[]): string[] {
  const rules = read("src/docs/guides/operations.md").text.matchAll(/alert: (\w+)\s+expr: paxos_findings\{(.*)\}/g);
  const matches = (finding: NodeFinding, selector: string) =>
    selector.matchAll(/(\w+)(=|!~)"(.*?)"/g).every(([, label, operator, values]) =>
      values!.split("|").includes(Reflect.get(finding, label!)) === (operator === "=")
    );
  return [...rules].filter(([, , selector]) => findings.some((one) => matches(one, selector!))).map(([, name]) =>
    name!
  );
}

systemTest("findings.md matches the output of `deno task generate findings`", () => {
  assertEquals(read(FINDINGS_PAGE).text, findingsPage());
});

systemTest("each finding fails exactly the checks that its row names", async () => {
  for (const [code, { fails }] of Object.entries(FINDINGS)) {
    const setup = code in SETUPS ? SETUPS[code as keyof typeof SETUPS] : refused;
    if (setup === null) continue;
    const scene = setup(code);
    const reports = reportsOf(scene);
    const status = reports[0]!.status!;
    const health = new Health({ status: () => Promise.resolve(status) } as never, "A");
    const probe = {
      name: "C",
      address: { hostname: "127.0.0.1", port: 1 },
      read: { outcome: "unknown" },
      ...scene.probe,
    };
    const evidence = { reports, stateDir: "", options: {}, secretFile: undefined };
    const ofDoctor = findingsOf(reports, {}, () => diagnoseUnresponsive(probe as NodeProbe, evidence));
    const ofNode = nodeFindings("A", status).filter((one) => (one.detail ?? one.code) === code);
    const isShown = [...ofDoctor, ...noticesOf(reports)].map(codeOf).includes(code);
    for (const finding of ofDoctor.filter((one) => codeOf(one) === code)) {
      assertEquals(findingLines(finding, false)[0].split(":")[0], code.replaceAll("_", " "));
    }
    assert(code === "no_quorum" ? ofNode.length > 0 : isShown, `${code} is not reported`);
    const passes = {
      "/livez": (await health.livez()).status === 200,
      "/readyz": (await health.readyz(false)).status === 200,
      "/healthz": (await health.healthz()).status === 200,
      doctor: ofDoctor.length === 0,
      status: findingsOf(reports, {}).every(isAboutSpace),
    };
    // The headline of /ui and `paxos_findings` show these. Only `doctor` compares the answers of several nodes.
    const isWell = nodeFindings("A", status).every(({ level }) => level === "notice");
    if (code !== "agreement_broken") assertEquals([code, isWell], [code, passes.doctor], "the node and doctor agree");
    const failed = Object.entries(passes).flatMap(([check, isPassed]) => isPassed ? [] : [check]);
    assertEquals([code, ...failed, ...alertsOn(ofNode)], [code, ...fails]);
  }
});

const reporting = (found: Diagnostic): NodeReport[] => reportsOf({ status: { troubles: [found] } });

Deno.test("doctor labels a diagnostic with its code and gives its advice once", () => {
  const found = diagnostic("newer_copy", "C", "writes may be lost", "keep the file");
  assertEquals(findingLines(findingsOf(reporting(found), {})[0]!, false), [
    "newer copy: writes may be lost",
    "  next: keep the file",
    `  code: newer_copy (see ${FINDINGS_PAGE})`,
  ]);
});

Deno.test("doctor advises an upgrade, and blames no link, between nodes of different protocols", () => {
  const troubles = [diagnostic("other_protocol", "C", "what", "upgrade node C")];
  const reports = reportsOf({ ...cut("AC", "CA", "BC", "CB")(""), status: { troubles } });
  assertEquals(findingsOf(reports, {}).map((one) => [codeOf(one), one.text]), [
    ["other_protocol", "what: upgrade node C"],
    ["cut_connection", "B and C do not reach each other"],
  ]);
});

Deno.test("the wording of a migration's error affects neither its code, its advice nor its redaction", () => {
  const reports = reporting(diagnostic("switch_failed", "A", "swordfish: bootstrapped separately", "go back"));
  assertEquals(findingsOf(reports, {}).map(({ code, next }) => [code, next]), [["switch_failed", "go back"]]);
  const shown = publicStatus(reports[0]!.status!);
  assert(!JSON.stringify(shown).includes("swordfish"));
  assertEquals(nodeFindings("A", shown), [{
    code: "switch_failed",
    level: "problem",
    text: "a migration of the state machine cannot go on: see paxos status, with the right to read every key",
    next: "go back",
  }]);
});
