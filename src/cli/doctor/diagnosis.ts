// Diagnoses an unresponsive member from what this host can observe.
import type { GetOutcome } from "../../client/client.ts";
import { formatAddress } from "../../system/net/addresses.ts";
import { type Inspection, probeWrite } from "./inspection.ts";
import {
  backupSteps,
  commandLine,
  type Finding,
  type StartOptions,
  unreachable,
} from "../../client/diagnosis/findings.ts";
import { answersOf, membersOf, type NodeReport, reachedBy } from "../../client/diagnosis/reports.ts";
import { MIN_MEMBERS_TO_HEAL } from "../../node/log/checkpoints.ts";

export interface NodeProbe extends Inspection {
  readonly name: string;
  readonly address: Deno.NetAddr;
  /** The outcome of a local read that followed the unanswered status request. */
  readonly read: GetOutcome;
  readonly answersUnauthenticated: boolean;
}

interface Evidence {
  readonly reports: readonly NodeReport[];
  readonly stateDir: string;
  readonly options: StartOptions;
  readonly secretFile: string | undefined;
  /** Whether the configuration forbids a bootstrap. */
  readonly join?: boolean;
}

/** Returns the likely cause and the suggested fix. */
export function diagnoseUnresponsive(probe: NodeProbe, evidence: Evidence): Finding {
  const { name, read, answersUnauthenticated, port, isLocked } = probe;
  const { reports, secretFile } = evidence;
  const address = formatAddress(probe.address);
  const finding = (kind: Finding["kind"], text: string, next: string): Finding => ({ kind, node: name, text, next });
  if (read.outcome === "value" || (read.outcome === "refused" && read.cause === "busy")) {
    // The test of large packets covers only the way to the node.
    const orDropped = reports.some((report) => report.name === name && report.answersPing)
      ? ", or its large packets do not reach this host: check the MTU"
      : "";
    const text = read.outcome === "value" ? `node ${name} answers, but slowly${orDropped}` : read.reason;
    return finding("waiting", text, `wait, then: ${commandLine("doctor", evidence.options)}`);
  }
  if (read.outcome === "refused") {
    return finding("other_configuration", read.reason, "use the configuration of the running nodes");
  }
  if (answersUnauthenticated) {
    const text = `node ${name} runs without a secret, and this configuration has one`;
    const next = `start it with the same secret as the others: ${serveCommand(probe, evidence)}`;
    return finding("wrong_secret", text, next);
  }
  if (reachedBy(reports, name).length > 0) {
    return { ...unreachable(name, reports), next: `allow UDP traffic between this host and ${address}` };
  }
  if (port === "elsewhere") {
    const next = `on that host: ${commandLine("doctor", { config: evidence.options.config })}`;
    return finding("unreachable", `node ${name} does not answer at ${address}, another host`, next);
  }
  if (isLocked) return finding(...diagnoseProcess(probe, evidence));
  if (port === "free") return finding(...diagnoseState(probe, evidence));
  const find = `see which program it is: ss -lunp 'sport = :${probe.address.port}'`;
  const inUse = `an unresponsive process is using the address of node ${name}, ${address}: another program`;
  if (secretFile !== undefined) {
    return finding("port_in_use", `${inUse}, or a node with another secret that takes no TCP connections`, find);
  }
  const next = `if the node has a secret, name its secretFile in this configuration; if not, ${find}`;
  return finding("port_in_use", `${inUse}, or the node with a secret`, next);
}

type Explanation = [kind: Finding["kind"], text: string, next: string];

/** Diagnoses a node whose process holds the lock but does not respond. */
function diagnoseProcess(probe: NodeProbe, evidence: Evidence): Explanation {
  const { name, port, process, address } = probe;
  const which = process === null ? `node ${name}` : `node ${name} (process ${process.pid})`;
  if (process?.isStopped) return ["stopped", `${which} is stopped by a signal`, `kill -CONT ${process.pid}`];
  const start = serveCommand(probe, evidence);
  if (probe.loading) {
    const cause = `it is probably loading its ${probe.loading}`;
    const text = `${which} does not listen at ${formatAddress(address)} yet: ${cause}`;
    return ["waiting", text, `wait; if its log names another address, stop it, then: ${start}`];
  }
  if (port === "free") {
    const text = `${which} is running, but not at ${formatAddress(address)}: it was started with another configuration`;
    return ["other_configuration", text, `stop it, then: ${start}`];
  }
  const end = process === null ? "stop it" : `kill -9 ${process.pid}`;
  const next = `if that lasts, look at its log and its disk (dmesg | tail), then ${end}, and: ${start}`;
  // A node with another secret says so over TCP, unless TCP is blocked. Silence usually means overload.
  const orSecret = answersOf(evidence.reports).length === 0 ? ", or has another secret than this configuration" : "";
  return ["hangs", `${which} is running, but does not respond${orSecret}`, next];
}

function diagnoseState(probe: NodeProbe, evidence: Evidence): Explanation {
  const { name, state, why } = probe;
  const { reports, stateDir, options } = evidence;
  const start = serveCommand(probe, evidence);
  const file = `node ${name} is not running, and its state in ${stateDir}`;
  switch (state) {
    case "usable": {
      if (probe.replacement) return ["not_running", probe.replacement.reason, probe.replacement.advice];
      const unread = probe.unreadSegments ? `; its start will verify the last ${probe.unreadSegments} segments` : "";
      return ["not_running", `node ${name} is not running${unread}`, start];
    }
    case "none": {
      const members = membersOf(reports);
      const doctor = commandLine("doctor", { config: options.config });
      const voters = answersOf(reports).filter(({ votes }) => votes).length;
      const { strandedData = [] } = probe;
      const withoutState = strandedData.length > 0
        ? `it has data in ${strandedData.join(" and ")}, so it starts no new cluster: put its state file back; ${
          backupSteps(name, options)
        }`
        : `if it has run before, find its state first: ${doctor} --state-dir DIR; ${
          evidence.join ? backupSteps(reports[0]?.name ?? name, options) : `a new cluster starts with: ${start}`
        }`;
      const next = voters > members.length / 2
        ? `start it with the --state-dir that it had; if its state is lost, the others readmit it: ${start}`
        : members.some(({ memory }) => memory !== null)
        ? `start it with the --state-dir that it had; if its state is lost, it is readmitted once a majority is running: ${start}`
        : withoutState;
      // The node may belong on another host, even though its address can be bound here.
      if (probe.isNew && members.some((member) => member.name === name && member.memory !== null)) {
        return ["not_running", `node ${name} is not running`, `on its own host, ${next}`];
      }
      return ["not_running", `node ${name} is not running, and ${stateDir} has no state file for it`, next];
    }
    case "damaged": {
      const next = reports.length >= MIN_MEMBERS_TO_HEAL
        ? `start it, and it heals from the other members, if those with intact states are a majority: ${start}`
        : `no quorum of other members can readmit it, so use another member's state or a backup: ${
          commandLine(`recover ${name} --from FILE`, { config: options.config })
        }`;
      return ["damaged_state", `${file} is damaged: ${why}`, probe.advice ?? next];
    }
    case "newer":
      return ["damaged_state", `${file} is from a later release: ${why}`, "keep the file, and install that release"];
    case "unconverted":
      return ["not_running", `${file} must be converted: ${why}`, probe.advice!];
    case "foreign":
      return [
        "other_configuration",
        `${file} does not match this configuration: ${why}`,
        "use the --state-dir that belongs to this cluster",
      ];
    case "unreadable":
      return ["unwritable_directory", `${file} cannot be read: ${why}`, `check its owner: ls -lR ${stateDir}`];
  }
}

function serveCommand({ name, hasLease }: NodeProbe, { reports, options }: Evidence): string {
  // Prefer the running nodes' mode. A lease in the state file may be from before master mode was switched off.
  const answers = answersOf(reports);
  const hasMaster = answers.length === 0 ? hasLease : answers.some(({ mode }) => mode === "master");
  return `${commandLine(`serve ${name}`, options)}${hasMaster ? " --master" : ""}`;
}

/** Reports a full or unwritable state directory. */
export function directoryFindings(stateDir: string): Finding[] {
  const failure = probeWrite(stateDir);
  if (failure === null) return [];
  const { code, reason } = failure;
  if (code === "ENOSPC" || code === "EDQUOT") {
    const text = `the disk of the state directory ${stateDir} is full: ${reason}`;
    return [{ kind: "full_disk", node: null, text, next: `free some space: df -h ${stateDir}` }];
  }
  const text = `the state directory ${stateDir} cannot be written: ${reason}`;
  return [{ kind: "unwritable_directory", node: null, text, next: `check its owner: ls -ld ${stateDir}` }];
}
