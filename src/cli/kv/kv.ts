import type { Command, Loader } from "../shared/command.ts";
import { group } from "../shared/group.ts";
import { KV_SYNONYMS } from "../shared/hints.ts";

const subcommands: Readonly<Record<string, Loader>> = {
  put: () => import("./put.ts").then(({ put }) => put),
  get: () => import("./reads.ts").then(({ get }) => get),
  del: () => import("./del.ts").then(({ del }) => del),
  list: () => import("./list.ts").then(({ list }) => list),
  watch: () => import("./watch.ts").then(({ watch }) => watch),
  txn: () => import("./txn.ts").then(({ txn }) => txn),
  import: () => import("./import.ts").then(({ kvImport }) => kvImport),
  export: () => import("./export.ts").then(({ kvExport }) => kvExport),
  history: () => import("./history.ts").then(({ history }) => history),
  rollback: () => import("./rollback.ts").then(({ rollback }) => rollback),
  reopen: () => import("./reopen.ts").then(({ reopen }) => reopen),
};

export const kv: Command = group({
  name: "kv",
  summary: "store keys, with prefixes, transactions and expiry",
  examples: { "paxos kv put flags/dark on": "set a key" },
  help: [
    "Any node may answer, unless --node names one. `paxos help kv put` explains a command.",
  ],
  subcommands,
}, KV_SYNONYMS);
