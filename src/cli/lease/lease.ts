import type { Command, Loader } from "../shared/command.ts";
import { group } from "../shared/group.ts";

const subcommands: Readonly<Record<string, Loader>> = {
  grant: () => import("./writes.ts").then(({ grant }) => grant),
  list: () => import("./reads.ts").then(({ list }) => list),
  show: () => import("./reads.ts").then(({ show }) => show),
  renew: () => import("./writes.ts").then(({ renew }) => renew),
  revoke: () => import("./writes.ts").then(({ revoke }) => revoke),
};

/** The names that etcdctl and Consul's sessions use for these commands. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  "show ID": ["timetolive", "info"],
  "renew ID --keep-alive": ["keep-alive"],
  "revoke ID": ["destroy"],
};

export const lease: Command = group({
  name: "lease",
  summary: "manage leases, which let several keys expire together",
  examples: { "paxos lease list": "each lease with its remaining time and keys" },
  help: [
    "When a lease ends, its keys are deleted. `paxos kv put --ttl` and Consul's sessions create such leases too. " +
    "A session's lease has twice the TTL that the session asked for. A service of `paxos elect` or a client's " +
    "lock has a lease only if its TTL is not the default. That lease cannot be revoked, and ends with the " +
    "key. `paxos help lease grant` explains a command.",
  ],
  subcommands,
}, SYNONYMS);
