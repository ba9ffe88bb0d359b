import type { OnProgress } from "../backup/item.ts";
import type { Segment } from "../node/log/files.ts";
import { nodeAddress } from "../system/config/configuration.ts";
import { writeAddress } from "../system/net/addresses.ts";
import { instanceAfterRecovery, MAX_SKIP_TO } from "../protocol/instance_numbers.ts";
import { ConfigurationError, ignoreErrors, UsageError } from "../system/platform/errors.ts";
import { exists } from "../system/storage/atomic_file.ts";
import { installState, recoveredState, type Survivor } from "../system/storage/recovery.ts";
import { REAL_HOST, statePath } from "../system/storage/state_store.ts";
import { loadNextMachine, readSource } from "./recovery/source.ts";
import { localFiles } from "./recovery/survivors.ts";
import { AT } from "./backup/open_input.ts";
import { describeHolds, HOLD_ACTIONS, warnIfAheadOfClock } from "./backup/repeats.ts";
import { TaskProgress } from "./shared/progress.ts";
import { withClient } from "./shared/cluster.ts";
import { type Command, command, CONFIG, EXIT } from "./shared/command.ts";
import { escapeForTerminal } from "../system/platform/escape.ts";
import { commandLine } from "../client/diagnosis/findings.ts";
import { answersOf, askNodes } from "../client/diagnosis/reports.ts";
import { withProgramName } from "./shared/self.ts";
import { checkProject, projectOf } from "../server/host/project_file.ts";
import { stateDirectory } from "./shared/state_directory.ts";
import { isFile } from "./shared/hints.ts";

const STATUS_MS = 1000;

export const recover: Command = command(
  {
    name: "recover",
    summary: "rebuild a cluster that has lost its majority, or convert its state files",
    parameters: ["NODE"],
    options: {
      "from FILE":
        "a backup, an archive, or the state file of any node; repeat it for each state file (default: those on this host)",
      ...AT,
      "above INSTANCE":
        "the highest fencing token that was ever seen; it is needed only if a clock was wrong or the load was extreme",
      ...HOLD_ACTIONS,
      "node FILE.ts": "the state machine that will migrate a state without collections",
      "keep-vote": "if the effect of the last vote is unknown, store it under a key instead of refusing",
      "dry-run": "say what would happen, and change nothing",
      ...CONFIG,
      "state-dir DIR": "the state directory, if the nodes were started with this option",
    },
    repeatable: ["from"],
    help: [
      "Stop all nodes, and run this on one host only. It makes NODE " +
      "the first member of a new cluster with the surviving data. Then start the other nodes with --join and empty disks.",
      "A state file from another host needs its directory NODE.ID.log beside it. A cluster that is recovered from a " +
      "backup gets the quota recorded there, or a larger one if the data needs it. If you run this command as root, " +
      "the state directory keeps its owner.",
      "With the state files of a majority of the members, no acknowledged write is lost. Otherwise, writes that are " +
      "newer than the surviving copy are, and the actions that may have run since are held. Old state files are kept. Fencing tokens and ETags continue above the old ones.",
      "Exit codes: 0 prepared, 1 a node is still running or a file cannot be written, 2 nothing to recover from, or a vote whose effect is unknown.",
    ],
    examples: {
      "paxos recover A --dry-run": "run on each host to find the highest instance",
      "paxos recover A": "continue from the state on this host",
      "paxos recover A --from A.json --from B.json --from C.json": "convert the files of all nodes",
      "paxos recover A --from values.json": "continue from a backup",
    },
  },
  ({ NODE: name, from, above = "0", "dry-run": isDryRun, config, "state-dir": directory, ...given }, terminal) =>
    withClient(terminal, config, async (client, { configuration }) => {
      const print = (text: string) => terminal.print(escapeForTerminal(text));
      const note = (text: string) => terminal.note(escapeForTerminal(text));
      if (!/^\d+$/.test(above) || Number(above) > MAX_SKIP_TO) {
        throw new UsageError(`--above is ${JSON.stringify(above)}: use an instance number up to ${MAX_SKIP_TO}`);
      }
      if (from.includes("-") && !isFile("-")) {
        throw new UsageError("--from cannot read standard input: save the backup to a file, and name that");
      }
      // A mistyped name is reported before the operator stops the nodes for it.
      const absent = from.find((path) => ignoreErrors(() => exists(REAL_HOST, path)) === false);
      if (absent !== undefined) {
        throw new ConfigurationError(
          `Cannot recover from ${absent}: it does not exist. Name a state file or a backup.`,
        );
      }
      const { at, "hold-actions": holdActions, "keep-vote": keepsVote } = given;
      if (at !== undefined && from.length === 0) throw new UsageError("--at needs --from with an archive");
      const { cluster, nodes } = configuration;
      const address = writeAddress(nodeAddress(configuration, name));
      const stateDir = stateDirectory(directory, configuration, terminal);
      const project = projectOf(configuration, directory);
      if (project) { for (const node of nodes.keys()) checkProject(statePath(stateDir, cluster, node), project); }
      const next = given.node === undefined ? undefined : await loadNextMachine(given.node);
      // The files are read afterwards, because a node that stops in between could have voted once more.
      const running = answersOf(await askNodes(client, { timeoutMs: STATUS_MS, reach: false }));
      if (running.length > 0 && !isDryRun) {
        const list = running.map((node) => `${node.name} (instance ${node.nodeInstanceNumber})`).join(", ");
        note(`error: nothing was changed, because nodes are running: ${list}. Stop all of them first`);
        return EXIT.no;
      }
      using progress = new TaskProgress();
      const warn = progress.around(note);
      const search = { configuration, stateDir, holdActions, at, warn, onProgress: progress.report };
      const local = localFiles(search);
      const [newest] = local;
      const nowMs = Date.now();
      const highest = Math.max(Number(above), newest?.state.instanceNumber ?? 0);
      const writtenAt = (instanceNumber: number) => instanceAfterRecovery(Math.max(instanceNumber, highest), nowMs) - 1;
      using source = readSource({ ...search, from, local, writtenAt, next, keepsVote });
      const { survivor } = source;
      progress.clear();
      const replaced = local.map(({ state }) => state);
      const state = recoveredState(survivor, { name, address, nowMs, above: highest, replaced });
      for (const line of source.report) print(line);
      if (from.length > 0 && newest?.journalDamage === null && newest.state.instanceNumber > source.instanceNumber) {
        const next = isDryRun ? "leave out --from" : "recover again, and give --from the name under which it is kept";
        print(`${newest.path} is newer, at instance ${newest.state.instanceNumber}: to use it, ${next}`);
      }
      for (const line of describeHolds(source.work, config, isDryRun)) note(line);
      const earlier = newest?.state.predecessors?.[0]?.[1];
      if (earlier) note(`${newest!.path} stems from a recovery, which had the old cluster up to instance ${earlier}`);
      warnIfAheadOfClock(state.instanceNumber, nowMs, "pass the highest token with --above", terminal);

      const others = [...nodes.keys()].filter((other) => other !== name);
      if (isDryRun) {
        note(
          `node ${name} would become the only member of a new cluster with this data, and old state files would be kept`,
        );
        if (others.length > 0) note(`${others.join(" and ")} would then join with empty disks`);
        if (running.length > 0) note(`first stop the running nodes: ${running.map((node) => node.name).join(", ")}`);
        note("nothing was changed");
        return EXIT.done;
      }
      const strays = local.filter(({ path, owner }) => path !== statePath(stateDir, cluster, owner.name));
      const files = { stateDir, cluster, name, others, strays: strays.map(({ path }) => path) };
      const kept = installState(state, files, segmentsOf(survivor, progress.report));
      progress.clear();
      for (const path of kept) print(`kept the old state as ${path}`);
      const serve = (node: string) => withProgramName(commandLine(`serve ${node}`, { config, "state-dir": directory }));
      print(
        `node ${name} is now the only member of a new cluster, which continues at instance ${state.instanceNumber}`,
      );
      if (source.mayLackWrites) {
        print("a client may still hold a lock that was lost: stop such clients, or wait for their leases to end");
      }
      print(`next, with your usual options: ${serve(name)}`);
      for (const other of others) print(`then, one node at a time, on the host of ${other}: ${serve(other)} --join`);
      if (others.length === 0) return EXIT.done;
      const file = statePath(stateDir, cluster, "NODE");
      print(`a node that still has its old ${file} cannot join: stop it, unless it exits within five seconds`);
      print(
        withProgramName("see with `paxos status` whether that file was newer, rename it, and start the node again"),
      );
      return EXIT.done;
    }),
);

function* segmentsOf({ log, segments }: Survivor, onProgress: OnProgress): Generator<Segment, void> {
  let count = 0;
  for (const segment of segments?.() ?? []) {
    onProgress("writing", ++count, log!.next - log!.first);
    yield segment;
  }
}
