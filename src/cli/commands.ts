// All commands. Each is loaded only when it is used, so `get` does not have to load the simulator.
import type { Catalogue, Command } from "./shared/command.ts";

type Loaders = ReadonlyMap<string, () => Promise<Command>>;

/** The public commands, in the order of the help. */
const LOADERS: Loaders = new Map([
  ["serve", () => import("./serve/serve.ts").then(({ serve }) => serve)],
  ["propose", () => import("./propose.ts").then(({ propose }) => propose)],
  ["get", () => import("./get.ts").then(({ get }) => get)],
  ["watch", () => import("./watch/watch.ts").then(({ watch }) => watch)],
  ["elect", () => import("./elect/elect.ts").then(({ elect }) => elect)],
  ["status", () => import("./status.ts").then(({ status }) => status)],
  ["doctor", () => import("./doctor/doctor.ts").then(({ doctor }) => doctor)],
  ["explain", () => import("./explain/explain.ts").then(({ explain }) => explain)],
  ["remove", () => import("./remove.ts").then(({ remove }) => remove)],
  ["backup", () => import("./backup.ts").then(({ backup }) => backup)],
  ["restore", () => import("./restore.ts").then(({ restore }) => restore)],
  ["init", () => import("./init.ts").then(({ init }) => init)],
  ["secret", () => import("./secret/secret.ts").then(({ secret }) => secret)],
  ["demo", () => import("./demo/demo.ts").then(({ demo }) => demo)],
  ["lab", () => import("./lab/lab.ts").then(({ lab }) => lab)],
  ["sim", () => import("./sim/sim.ts").then(({ sim }) => sim)],
  ["check", () => import("./check/check.ts").then(({ check }) => check)],
  ["bench", () => import("./bench/bench.ts").then(({ bench }) => bench)],
  ["completions", () => import("./completions.ts").then(({ completions }) => completions)],
  ["help", () => import("./help.ts").then(({ helpFor }) => helpFor(COMMANDS))],
  ["version", () => import("./version.ts").then(({ version }) => version)],
]);

/** Commands that the program itself starts as separate processes. */
const INTERNAL: Loaders = new Map([
  ["completion-words", () => import("./completions.ts").then(({ completionWordsFor }) => completionWordsFor(COMMANDS))],
  ["child-node", () => import("./child_node.ts").then(({ childNode }) => childNode)],
  ["bench-bound", () => import("./bench/bound.ts").then(({ benchBound }) => benchBound)],
  ["elect-guard", () => import("./elect/guard.ts").then(({ electGuard }) => electGuard)],
]);

export const COMMANDS: Catalogue = {
  names: [...LOADERS.keys()],
  load: async (name) => await (LOADERS.get(name) ?? INTERNAL.get(name))?.() ?? null,
  loadAll: () => Promise.all([...LOADERS.values()].map((load) => load())),
};
