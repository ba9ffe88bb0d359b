// All commands. Each is loaded only when it is used, so `get` does not have to load the simulator.
import type { CommandRegistry, Loader } from "./shared/command.ts";

/** The public commands, by their heading in `paxos --help`. */
const GROUPS: Readonly<Record<string, Readonly<Record<string, Loader>>>> = {
  "Run nodes and store values": {
    serve: () => import("./serve/serve.ts").then(({ serve }) => serve),
    propose: () => import("./propose.ts").then(({ propose }) => propose),
    get: () => import("./get.ts").then(({ get }) => get),
    watch: () => import("./watch/watch.ts").then(({ watch }) => watch),
    kv: () => import("./kv/kv.ts").then(({ kv }) => kv),
    lease: () => import("./lease/lease.ts").then(({ lease }) => lease),
    machine: () => import("./machine/machine.ts").then(({ machine }) => machine),
  },
  "Run jobs and services": {
    elect: () => import("./elect/elect.ts").then(({ elect }) => elect),
    jobs: () => import("./jobs/jobs.ts").then(({ jobs }) => jobs),
  },
  "Set up and operate a cluster": {
    init: () => import("./init.ts").then(({ init }) => init),
    create: () => import("./create.ts").then(({ create }) => create),
    status: () => import("./status.ts").then(({ status }) => status),
    doctor: () => import("./doctor/doctor.ts").then(({ doctor }) => doctor),
    quota: () => import("./quota.ts").then(({ quota }) => quota),
    remove: () => import("./remove.ts").then(({ remove }) => remove),
    backup: () => import("./backup.ts").then(({ backup }) => backup),
    verify: () => import("./verify.ts").then(({ verify }) => verify),
    restore: () => import("./restore.ts").then(({ restore }) => restore),
    recover: () => import("./recover.ts").then(({ recover }) => recover),
    secret: () => import("./secret/secret.ts").then(({ secret }) => secret),
    token: () => import("./token/token.ts").then(({ token }) => token),
  },
  "Learn and test Paxos": {
    demo: () => import("./demo/demo.ts").then(({ demo }) => demo),
    lab: () => import("./lab/lab.ts").then(({ lab }) => lab),
    exercise: () => import("./exercise/exercise.ts").then(({ exercise }) => exercise),
    explain: () => import("./explain/explain.ts").then(({ explain }) => explain),
    sim: () => import("./sim/sim.ts").then(({ sim }) => sim),
    check: () => import("./check/check.ts").then(({ check }) => check),
    bench: () => import("./bench/bench.ts").then(({ bench }) => bench),
  },
  "Other commands": {
    completions: () => import("./completions.ts").then(({ completions }) => completions),
    help: () => import("./help.ts").then(({ helpFor }) => helpFor(COMMANDS)),
    version: () => import("./version.ts").then(({ version }) => version),
  },
};

const LOADERS = new Map(Object.values(GROUPS).flatMap((group) => Object.entries(group)));

/** Commands that the program itself starts as separate processes. */
const INTERNAL: ReadonlyMap<string, Loader> = new Map([
  ["completion-words", () => import("./completions.ts").then(({ completionWordsFor }) => completionWordsFor(COMMANDS))],
  ["child-node", () => import("./child_node.ts").then(({ childNode }) => childNode)],
  ["bench-bound", () => import("./bench/baseline.ts").then(({ benchBaseline }) => benchBaseline)],
  ["elect-guard", () => import("./elect/guard.ts").then(({ electGuard }) => electGuard)],
  ["kill-orphans", () => import("./shared/orphan_killer.ts").then(({ killOrphans }) => killOrphans)],
]);

export const COMMANDS: CommandRegistry = {
  names: [...LOADERS.keys()],
  load: async (name) => await (LOADERS.get(name) ?? INTERNAL.get(name))?.() ?? null,
  loadAll: () =>
    Promise.all(
      Object.entries(GROUPS).flatMap(([group, loaders]) =>
        Object.values(loaders).map(async (load) => ({ ...await load(), group }))
      ),
    ),
};
