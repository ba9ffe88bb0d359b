import { absentAsNull } from "../../system/storage/atomic_file.ts";
import { builtInConfiguration, type ClusterConfiguration } from "../../system/config/configuration.ts";
import { ENVIRONMENT_SOURCE } from "../../system/config/environment.ts";
import { ConfigurationError, ReportedError, UsageError } from "../../system/platform/errors.ts";
import { dirname, join } from "../../system/platform/paths.ts";
import { didYouMean } from "../../system/platform/spelling.ts";
import { encodeSecrets, readSecrets, SECRET_FILE, type Secrets, variableAt } from "../../system/security/secret.ts";
import { withClient } from "../shared/cluster.ts";
import { STATUS_TIMEOUT, statusTimeoutMs } from "../status.ts";
import { type Command, command, CONFIG, EXIT } from "../shared/command.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { commandLine, unresponsiveMembers } from "../../client/diagnosis/findings.ts";
import { askNodes } from "../../client/diagnosis/reports.ts";
import { describeSecrets, secretUses } from "../../client/diagnosis/credentials.ts";
import { replaceFile } from "../shared/replace_file.ts";
import { withProgramName } from "../shared/self.ts";
import { fingerprintsOf, lockoutsAfter, secretsAfter, type Step, STEPS } from "./steps.ts";

const NO_SECRET: Secrets = { ring: [null], allowsSigned: true };
const ENTRY = `"secretFile": "${SECRET_FILE}"`;

export const secret: Command = command({
  name: "secret",
  summary: "rotate the secret of a running cluster",
  parameters: ["STEP?", "FINGERPRINT?"],
  options: { force: "run the step even if it locks out a node or a client", ...STATUS_TIMEOUT, ...CONFIG },
  help: [
    "Each step rewrites the secret file. Run the step on one host, and copy the file to all nodes and clients before the next step. " +
    "They reload it automatically, and keep their secrets if it is invalid. The same steps give a running cluster its first secret.",
    "Without a step, it shows the fingerprints of this file and of the nodes, and the clients that have recently " +
    "used a secret other than the first. It never prints a secret.",
    "Exit codes: 0 success, 1 the step was refused, for example because a node lacks the previous step's file.",
  ],
  tables: { "Steps:": STEPS },
  examples: { "paxos secret": "who uses which secret", "paxos secret add": "start a rotation" },
}, (given, terminal) => {
  const step = parseStep(given.STEP, given.FINGERPRINT);
  const print = (text: string) => terminal.print(escapeForTerminal(text));
  return withClient(terminal, given.config, async (client, { configuration }) => {
    const { secretFile, source } = configuration;
    const path = secretFile ?? firstSecretFile(configuration, step);
    if (step !== undefined && variableAt(path) !== undefined) {
      throw new ConfigurationError(
        "This command cannot change PAXOS_SECRET: put its value into a file, and name that with PAXOS_SECRET_FILE instead.",
      );
    }
    const before = secretFile === undefined ? NO_SECRET : readSecrets(path);
    const after = step === undefined ? before : secretsAfter(step, before, given.FINGERPRINT);
    const fingerprints = fingerprintsOf(after);
    const description = `${path}: ${describeSecrets({ ...after, fingerprints })}`;
    const reports = await askNodes(client, { timeoutMs: statusTimeoutMs(given.timeout), reach: false });
    const silent = reports.filter(({ name }) => unresponsiveMembers(reports).includes(name))
      .map(({ name, objection }) => objection?.text ?? `node ${name} does not answer, so its secrets are unknown`);
    if (step === undefined) {
      for (const line of [description, ...secretUses(reports), ...silent]) print(line);
      return EXIT.done;
    }
    const lockouts = given.force ? [] : lockoutsAfter(after, reports);
    if (lockouts.length > 0) {
      const reasons = escapeForTerminal(lockouts.join("; "));
      throw new ReportedError(
        `This step would lock out a node or a client, so ${path} stays as it is: ${reasons}. ` +
          "Bring them up to date and try again, or add --force.",
      );
    }
    writeSecrets(path, after);
    for (const line of silent) terminal.note(escapeForTerminal(line));
    print(`wrote ${description}`);
    print("copy it to all nodes and clients");
    if (secretFile === undefined) print(`${howToName(source)} everywhere, and restart them one at a time`);
    if (step === "add" || step === "promote") {
      const next = `secret ${step === "add" ? "promote" : "retire"} ${fingerprints[1]}`;
      print(`then: ${withProgramName(commandLine(next, { config: given.config }))}`);
    }
    return EXIT.done;
  });
});

function parseStep(word: string | undefined, fingerprint: string | undefined): Step | undefined {
  if (word !== undefined && !Object.hasOwn(STEPS, word)) {
    const advice = didYouMean(word, Object.keys(STEPS)) ?? `use one of ${Object.keys(STEPS).join(", ")}`;
    throw new UsageError(`STEP is ${JSON.stringify(word)}: ${advice}`);
  }
  if (fingerprint !== undefined && word !== "promote" && word !== "retire") {
    throw new UsageError(`${word} takes no FINGERPRINT: leave it out`);
  }
  return word as Step | undefined;
}

function howToName(source: string, file: string = source): string {
  return source === ENVIRONMENT_SOURCE
    ? `set PAXOS_SECRET_FILE to the path of ${SECRET_FILE}`
    : `put ${ENTRY} into ${file}`;
}

/** Returns the path for a cluster's first secret file, next to its configuration. */
function firstSecretFile({ source, cluster }: ClusterConfiguration, step: Step | undefined): string {
  if (source === builtInConfiguration.source) {
    throw new ConfigurationError(
      `A secret needs a configuration file, and cluster "${cluster}" has none: name one with --config FILE, ` +
        "or make a new cluster with: paxos init --secret",
    );
  }
  const path = join(dirname(source), SECRET_FILE);
  if (absentAsNull(() => Deno.lstatSync(path)) !== null) {
    throw new ConfigurationError(
      `${source} does not name ${path}: ${howToName(source, "it")}, or move that file away.`,
    );
  }
  if (step !== "add") {
    throw new ConfigurationError(`${source} names no secret: make the first one with: paxos secret add`);
  }
  return path;
}

export function writeSecrets(path: string, secrets: Secrets): void {
  replaceFile(path, "the secret file", encodeSecrets(secrets), 0o600);
}
