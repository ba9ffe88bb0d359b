// Looks for mistakes in an answer that make it miss a goal without showing in the failed run, such as a misspelled
// hook.
import { BaseHooks } from "../../paxos/chain/hooks.ts";
import { ExerciseChain } from "../../learn/exercises/exercise_chain.ts";
import { compose, type PartName, WITH_LEASE } from "../../learn/exercises/parts.ts";
import { editDistance } from "../../system/platform/spelling.ts";
import { superHints } from "../../server/user_code/overrides.ts";
import { findInSources, formatPlace } from "../../server/user_code/user_sources.ts";
import type { Answer } from "./files.ts";

/** The timers of the chain and of the shipped parts. */
const TIMERS: Readonly<Record<string, PartName | "chain">> = {
  sync: "chain",
  "catch up": "synchronization",
  retransmit: "resolution",
  backoff: "resolution",
  takeover: "resolution",
  lease: "lease",
};

const HOOKS = [...Object.getOwnPropertyNames(BaseHooks.prototype), "timerFired", "nextEntry", "advance", "catchUp"];

/** Returns a sentence for each mistake, with its file and line. */
export function describeMistakes({ exercise: { name }, path, part }: Answer): string[] {
  if (name === "acceptor" || name === "counting") return [];
  const find = (pattern: RegExp, describe: (match: RegExpExecArray) => string | null): string[] => {
    let text: string | null = null;
    const place = findInSources(path, (line) => {
      const match = pattern.exec(line);
      return (text = match && describe(match)) !== null;
    });
    return place === null ? [] : [`${formatPlace(place, path)}: ${text}`];
  };
  return [
    ...superHints(part(compose(WITH_LEASE.filter((other) => other !== name), {})), path),
    ...find(/^\s*(override )?(?:get )?(\w+)\(.*\{/, ([, override, method]) => {
      if (method! in ExerciseChain.prototype) return null;
      const isHook = override !== undefined || HOOKS.some((hook) => editDistance(method!, hook) <= 2);
      return isHook ? `the chain has no method ${method}, so it never calls this one.` : null;
    }),
    ...find(
      /timer\w*(?:\(| = )["'`]([\w ]+)["'`]/i,
      ([, timer]) =>
        Object.hasOwn(TIMERS, timer!) && TIMERS[timer!] !== name
          ? `another part uses the timer "${timer}". Rename yours.`
          : null,
    ),
  ];
}
