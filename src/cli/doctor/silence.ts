// Explains why a member does not answer, as far as this machine can tell.
import { formatAddress } from "../../net/addresses.ts";
import { type Examination, writeTrouble } from "./examination.ts";
import { commandLine, type Finding, type StartOptions, unreachable } from "../shared/findings.ts";
import { answersOf, membersOf, type NodeReport, reachedBy } from "../shared/reports.ts";

export interface Sighting extends Examination {
  readonly name: string;
  readonly address: Deno.NetAddr;
  /** Why it refuses requests, if it does. */
  readonly refusal: string | null;
  /** Whether it answers requests without the secret. */
  readonly answersUnsealed: boolean;
}

export interface Evidence {
  readonly reports: readonly NodeReport[];
  /** The directory for the state of nodes on this machine. */
  readonly stateDir: string;
  readonly options: StartOptions;
  /** The file of the secret, if there is one. */
  readonly secretFile: string | undefined;
}

/** Explains why the member does not answer, and what to do. */
export function explainSilence(seen: Sighting, evidence: Evidence): Finding {
  const { name, refusal, answersUnsealed, port, isLocked } = seen;
  const { reports, secretFile } = evidence;
  const address = formatAddress(seen.address);
  const finding = (kind: Finding["kind"], text: string, next: string): Finding => ({ kind, node: name, text, next });
  if (refusal !== null) return finding("other_configuration", refusal, "use the configuration of the running nodes");
  if (answersUnsealed) {
    const text = `node ${name} runs without a secret, and this configuration has one`;
    return finding("wrong_secret", text, `start it with the same secret as the others: ${startLine(seen, evidence)}`);
  }
  if (reachedBy(reports, name).length > 0) {
    return { ...unreachable(name, reports), next: `let UDP through between this machine and ${address}` };
  }
  if (port === "elsewhere") {
    const next = `on that machine: ${commandLine("doctor", { config: evidence.options.config })}`;
    return finding("unreachable", `node ${name} does not answer at ${address}, another machine`, next);
  }
  if (isLocked) return finding(...ofProcess(seen, evidence));
  if (port === "free") return finding(...ofState(seen, evidence));
  const find = `see which program it is: ss -lunp 'sport = :${seen.address.port}'`;
  return secretFile !== undefined
    ? finding(
      "port_in_use",
      `something that does not answer uses the address of node ${name}, ${address}: ` +
        "another program, or a node with another secret that takes no TCP connections",
      find,
    )
    : finding(
      "port_in_use",
      `something that does not answer uses the address of node ${name}, ${address}: another program, or the node with a secret`,
      `if the node has a secret, name its secretFile in this configuration; if not, ${find}`,
    );
}

type Explanation = [kind: Finding["kind"], text: string, next: string];

/** A process holds the state of the node, but does not answer. */
function ofProcess(seen: Sighting, evidence: Evidence): Explanation {
  const { name, port, process, address } = seen;
  const which = process === null ? `node ${name}` : `node ${name} (process ${process.pid})`;
  if (process?.isStopped) return ["stopped", `${which} is stopped by a signal`, `kill -CONT ${process.pid}`];
  const start = startLine(seen, evidence);
  if (port === "free") {
    const text = `${which} runs, but not at ${formatAddress(address)}: it was started with another configuration`;
    return ["other_configuration", text, `stop it, then: ${start}`];
  }
  if (answersOf(evidence.reports).length === 0) {
    const own = evidence.secretFile === undefined
      ? "this configuration has none"
      : "this configuration has another one";
    const text = `${which} runs and answers nothing here: it probably has a secret, and ${own}`;
    return ["wrong_secret", text, "use the configuration with which it was started"];
  }
  const end = process === null ? "stop it" : `kill -9 ${process.pid}`;
  const next = `look at its log and its disk (dmesg | tail), then ${end}, and: ${start}`;
  return ["hangs", `${which} runs, but answers nobody`, next];
}

function ofState(seen: Sighting, evidence: Evidence): Explanation {
  const { name, state, why } = seen;
  const { reports, stateDir, options } = evidence;
  const start = startLine(seen, evidence);
  const file = `node ${name} does not run, and its state in ${stateDir}`;
  switch (state) {
    case "usable":
      return ["not_running", `node ${name} does not run`, start];
    case "none": {
      const voters = answersOf(reports).filter(({ votes }) => votes).length;
      const next = voters > membersOf(reports).length / 2
        ? `start it with the --state-dir that it had; if its state is lost, the others admit it anew: ${start}`
        : membersOf(reports).some(({ memory }) => memory !== null)
        ? `start it with the --state-dir that it had; if its state is lost, it is admitted anew once most members run: ${start}`
        : `if it has run before, find its state first: ${commandLine("doctor", { config: options.config })} ` +
          `--state-dir DIR; a new cluster starts with: ${start}`;
      return ["not_running", `node ${name} does not run, and ${stateDir} has no state of it`, next];
    }
    case "damaged":
      return [
        "damaged_state",
        `${file} is damaged: ${why}`,
        `move the file away, and the others admit it anew: ${start}`,
      ];
    case "foreign":
      return [
        "other_configuration",
        `${file} does not fit: ${why}`,
        "use the --state-dir that belongs to this cluster",
      ];
    case "unreadable":
      return ["unwritable_directory", `${file} cannot be read: ${why}`, `see whose it is: ls -lR ${stateDir}`];
  }
}

/** Returns the command that starts the node, with the necessary options. */
function startLine({ name, hasLease }: Sighting, { reports, options }: Evidence): string {
  // A lease in the state file may be from before the master was switched off.
  const answers = answersOf(reports);
  const hasMaster = answers.length === 0 ? hasLease : answers.some(({ mode }) => mode === "master");
  return `${commandLine(`serve ${name}`, options)}${hasMaster ? " --master" : ""}`;
}

/** Returns the problem with the state directory of this machine. */
export function directoryFindings(stateDir: string): Finding[] {
  const trouble = writeTrouble(stateDir);
  if (trouble === null) return [];
  const { code, reason } = trouble;
  if (code === "ENOSPC" || code === "EDQUOT") {
    const text = `the disk of the state directory ${stateDir} is full: ${reason}`;
    return [{ kind: "full_disk", node: null, text, next: `free some space: df -h ${stateDir}` }];
  }
  const text = `the state directory ${stateDir} cannot be written: ${reason}`;
  return [{ kind: "unwritable_directory", node: null, text, next: `see whose it is: ls -ld ${stateDir}` }];
}
