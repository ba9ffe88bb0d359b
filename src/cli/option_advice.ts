// Advice for a user who gives a command an option that only other commands have: how to get the same effect with this
// command.
import { didYouMean } from "../system/platform/spelling.ts";
import { DASH_ADVICE, optionsOf, SurplusArgument, type UnknownOption } from "./shared/arguments.ts";
import type { Description } from "./shared/command.ts";

/** The first pattern that matches the command's name applies. */
type Advice = readonly (readonly [commands: RegExp, text: string])[];

const ANY = /^/;
const OFFLINE = /^(init|verify|recover|token|demo|lab|exercise|sim|check|completions|help|version)\b/;
const LOADS = /^(restore|kv import)$/;

const PREFIX: Advice = [
  [/watch$/, "to watch several keys, use `paxos kv watch PREFIX --prefix`"],
  [/^kv del$/, "to delete all keys that begin with KEY, add --prefix"],
  [/^(propose|kv put)$/, "it writes one key; for several, use `paxos kv txn` or `paxos kv del PREFIX --prefix`"],
  [/^kv txn$/, 'give a "delete" step the field "prefix": true'],
  [/^kv history$/, "for the changes of several keys, use `paxos kv watch PREFIX --prefix --from REVISION`"],
  [/^kv rollback$/, "to roll back several keys, use `paxos restore FILE --prefix PREFIX --overwrite`"],
  [/^machine items$/, "KEY selects the items whose key begins with it"],
  [/^token (add|set)$/, "use --read PREFIX or --write PREFIX"],
  [/^verify$/, "to check a part of a backup, use `paxos restore FILE --prefix PREFIX --dry-run`"],
  [/^(backup|restore|kv export|jobs)$/, "use --prefix PREFIX"],
  [ANY, "to read several keys, use `paxos kv list PREFIX`"],
];

const CONDITION: Advice = [
  [/^propose$/, "use --expect-instance N, or `paxos kv put KEY VALUE --expect-revision N`"],
  [/^kv (put|del|rollback)$/, "use --expect VALUE, or --expect-revision with the revision from `paxos kv get --json`"],
  [/^kv txn$/, 'give a step the field "ifValue", "ifRevision" or "ifExists"'],
  [LOADS, "it replaces no value unless you add --overwrite"],
];

const EXPIRY: Advice = [
  [/^(propose|kv rollback|kv import|restore)$/, "for a key that expires, use `paxos kv put` with --ttl or --lease"],
  [/^kv txn$/, 'add a "grant" step, and name its "lease" in a "set" step'],
  [/^lease renew$/, "a lease keeps its TTL; for another one, use `paxos lease grant TTL`"],
];

const CONNECTION: Advice = [
  [/^token/, "it uses only the token file, which --file names"],
  [/^init$/, "it writes paxos.json into the current directory, so run it where the file belongs"],
  [/^sim$/, "name the file of your state machine with --node, or the configuration with $PAXOS_CONFIG"],
  [/^lab$/, "to watch a running cluster, use --attach"],
  [/^(serve|create|doctor|remove|recover|secret|explain|bench)$/, "it cannot work through HTTPS, so use --config FILE"],
  [OFFLINE, "it does not use your cluster, so leave the option out"],
];

const ADVICE: Readonly<Record<string, Advice>> = {
  "--prefix": PREFIX,
  // These get advice instead of being aliases of --prefix: they suggest a folder, but the prefix `app` also matches
  // `app2/`.
  "--recurse": PREFIX,
  "--recursive": PREFIX,
  "--all": [
    [/watch$/, "to watch every key, use `paxos kv watch '' --prefix`"],
    [/^machine (items|actions|timers)$/, "use --limit all"],
    [/^kv get$/, "to read every key, use `paxos kv list`"],
    [/^(\w+ list|kv export|kv import|backup|restore|jobs|status)$/, "that is the default, so leave the option out"],
  ],
  "--key": [
    [/^(backup|restore|kv export|jobs)$/, "select keys with --prefix PREFIX"],
    [/^kv import$/, "to store a file under one key, use `paxos kv put KEY - < FILE`"],
    [/^kv txn$/, 'each step names its own "key"'],
    [/^lease/, "`paxos kv get KEY --json` shows the lease of a key, and `paxos kv put --lease ID` sets it"],
  ],
  "--file": [[/^(propose|kv put)$/, "to store the contents of a file, replace VALUE with `- < FILE`"]],
  "--flags": [[/^(propose|kv put)$/, 'use `paxos kv txn`, and give a "set" step the field "flags"']],
  "--format": [[/^restore$/, "it detects the format; to name one, use `paxos kv import FILE --format NAME`"]],
  "--delete": [[/^kv put$/, "use `paxos kv del KEY`"]],
  "--revision": [
    [/^kv watch$/, "use --from REVISION"],
    [/^kv history$/, "use --before REVISION"],
    [/^(get|kv list)$/, "to read an earlier value, use `paxos kv get KEY --revision N`"],
    ...CONDITION,
  ],
  "--timeout": [
    [/watch$/, "it runs until it is stopped; to give up when the cluster does not answer, use --max-outage TIME"],
    [/^bench$/, "limit the run with --seconds"],
    [/^sim$/, "limit the run with --seeds"],
    [/^check$/, "limit the search with --states"],
    [/^(serve|demo|lab|exercise serve)$/, "it runs until you stop it with Ctrl+C or SIGTERM"],
    [OFFLINE, "it has no waiting time that can be set, so leave the option out"],
  ],
  "--json": [
    [/^serve$/, "use --log json"],
    [/^elect$/, "the output is that of COMMAND; for the state of jobs and services, use `paxos jobs --json`"],
    [/^secret$/, "`paxos status --json` has the fingerprints of each node's secrets"],
    [/^token/, "`paxos token list --json` shows the result"],
    [OFFLINE, "it prints only text; a script can use its exit code"],
  ],
  "--raw": [
    [/^(propose|kv put)$/, "to store exact bytes, use `paxos kv put KEY - < FILE`"],
    [/watch$/, "use --json, or add `-- cat` to print each exact value"],
    [/^machine/, "use --json"],
    [/^kv history$/, "use --json, or `paxos kv get KEY --revision N --raw` for one value"],
    [ANY, "for exact values, use `paxos kv get KEY --raw` or `paxos kv list --json`"],
  ],
  "--local": [
    [/^(status|doctor|explain|secret)$/, "it works without a quorum anyway, so leave the option out"],
    [/^quota$/, "`paxos status` shows the use of the store without a quorum"],
    [OFFLINE, "it needs no quorum of your cluster, so leave the option out"],
    [ANY, "without a quorum, you can read keys with `paxos kv list --local` and save them with `paxos backup --local`"],
  ],
  "--node": [
    [/^(create|doctor|explain|secret)$/, "it asks all nodes; to see one, use `paxos status NODE`"],
    [/^(kv history|kv rollback)$/, "it finds the node with the longest history, so leave the option out"],
    [/^(restore|kv import|kv reopen|elect|bench)$/, "it uses any node that answers, so leave the option out"],
    [/^(demo|check)$/, "--nodes sets the number of nodes, and `paxos sim --node FILE.ts` tests your own class"],
    [/^init$/, "write each node as NAME=HOST"],
    [/^lab$/, "to watch running nodes, use --attach"],
    [OFFLINE, "it does not use your cluster, so leave the option out"],
  ],
  "--quiet": [[ANY, "to discard its output, redirect it, as in `> /dev/null`"]],
  "--dry-run": [
    [/^(propose|kv put)$/, "read the value first, and write with --expect VALUE to replace only that one"],
    [/^kv txn$/, 'a transaction with only "check" steps tests the conditions, and changes no key'],
    [/^kv rollback$/, "`paxos kv get KEY --revision N` prints the value that it would write"],
    [/^kv reopen$/, "`paxos status` names the prefixes that are closed"],
    [/^lease (revoke|renew)$/, "`paxos lease show ID` lists the keys of the lease"],
    [/^(remove|secret)$/, "it refuses an unsafe change unless you add --force, and `paxos status` shows the nodes"],
    [/^create$/, "it changes nothing unless all nodes are empty, which `paxos status` shows"],
    [/^quota$/, "without SIZE, it shows the present use and changes nothing"],
    [/^token (?!list)/, "try it on a copy of the token file, with --file"],
    [/^(backup|kv export)$/, "it changes no key, and `paxos kv list --keys` shows which ones there are"],
    [/^machine (retry|cancel)$/, "`paxos machine actions --state failed` and `paxos machine timers` list them first"],
    [
      /(get|list|show|history|watch|jobs|status|doctor|verify|explain|items|ask|actions|timers)$/,
      "it only reads, so leave the option out",
    ],
    [/^(serve|elect|lease grant|bench|machine do)$/, "try it on a temporary cluster, which `paxos serve --dev` starts"],
    [OFFLINE, "it does not change your cluster, so leave the option out"],
  ],
  "--expect": CONDITION,
  "--expect-none": CONDITION,
  "--expect-instance": CONDITION,
  "--expect-revision": CONDITION,
  "--ttl": EXPIRY,
  "--lease": EXPIRY,
  "--config": CONNECTION,
  "--url": CONNECTION,
  "--token-file": CONNECTION,
  "--http-write": [[/^serve$/, "with a secret, HTTP needs a token: run `paxos token add`, and use --http-tokens FILE"]],
  "--ca-file": CONNECTION,
};

/**
 * Advice for a surplus argument, for commands that take it as an option although similar commands take it as an
 * argument.
 */
const ARGUMENTS: Advice = [
  [/^kv export$/, "To write a file, use --output FILE"],
  [/^(backup|restore)$/, "To select keys, use --prefix PREFIX"],
  [/^(doctor|explain)$/, "To see one node, use `paxos status NODE`"],
  [/^(get|watch)$/, "To name a key, use --key KEY"],
];

/** Returns the error's message, with what the user has probably meant. */
export function withAdvice(command: Description, error: UnknownOption | SurplusArgument): string {
  if (error instanceof SurplusArgument) {
    const nodeAdvice = command.options?.["node NODE"] && "If an argument names a node, use --node NODE";
    const advice = ARGUMENTS.find(([commands]) => commands.test(command.name))?.[1] ?? nodeAdvice;
    return advice === undefined ? error.message : `${error.message}. ${advice}`;
  }
  const advice = adviceFor(command, error.option) ?? adviceForTypo(command, error.option);
  return advice === undefined ? error.message : `${error.option} is not an option of ${command.name}: ${advice}`;
}

function adviceForTypo(command: Description, option: string): string | undefined {
  const hint = didYouMean(option, [...Object.keys(optionsOf(command)), "help"].map((one) => `--${one.split(" ")[0]}`));
  return hint === undefined || option.startsWith("--") ? hint : `${hint} Otherwise, ${DASH_ADVICE}`;
}

/** `option` is one that the command lacks, such as `--raw`. */
export function adviceFor({ name }: Description, option: string): string | undefined {
  return ADVICE[option]?.find(([commands]) => commands.test(name))?.[1];
}
