import { UsageError } from "../../system/platform/errors.ts";
import { didYouMean } from "../../system/platform/spelling.ts";
import type { Command } from "./command.ts";
import { suggestSynonym, type Synonyms } from "./hints.ts";

type Group = Pick<Command, "name" | "summary" | "help" | "examples"> & Required<Pick<Command, "subcommands">>;

/** Creates a command such as `kv`, which has no options of its own. It runs only if no subcommand was selected. */
export function group(description: Group, synonyms: Synonyms = {}): Command {
  const { name, subcommands } = description;
  const verbs = Object.keys(subcommands);
  return {
    ...description,
    usage: `${name} <COMMAND> [ARGUMENTS]`,
    run([word = ""]) {
      const expected = `${name} must be followed by one of: ${verbs.join(", ")}`;
      if (/^--\w/.test(word)) throw new UsageError(`${expected}; write ${JSON.stringify(word)} after that`);
      const hint = suggestSynonym(word, name, synonyms) ?? didYouMean(word, verbs, `${name} `);
      throw new UsageError(hint ? `there is no command ${JSON.stringify(`${name} ${word}`)}: ${hint}` : expected);
    },
  };
}
