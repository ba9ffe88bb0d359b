// What commands.md has besides the usage and the options of a command: the formats that no other page of the manual
// has, and links to the pages that explain the command.

interface Extras {
  /** The first words of each paragraph of the help that the page repeats. */
  readonly paragraphs?: readonly string[];
  readonly see?: readonly string[];
}

export const EXTRAS: Readonly<Record<string, Extras>> = {
  "serve": { see: ["[Deploy](../guides/deploy.md)", "[Configuration](configuration.md)"] },
  "watch": { paragraphs: ["COMMAND gets"] },
  "kv": { see: ["[Keys](../guides/keys.md)"] },
  "kv watch": { paragraphs: ["COMMAND gets"] },
  "kv txn": { paragraphs: ["Runs the JSON", "Each step", 'A "set" may', 'A "set" with', "An ID"] },
  "kv import": { see: ["[Import](../guides/import.md)", "[Formats](formats.md)"] },
  "kv reopen": { see: ["[Backups](backups.md)"] },
  "machine ask": { paragraphs: ["The argument is"] },
  "elect": {
    paragraphs: ["Without --wait", "COMMAND gets", "Exit codes"],
    see: ["[Guide](../guides/elect.md)", "[Elections](elections.md)"],
  },
  "backup": { see: ["[Backups](backups.md)", "[Archive](../guides/archive.md)"] },
  "restore": { see: ["[Backups](backups.md)"] },
  "completions": { paragraphs: ["Put one of"] },
};

/** The page only summarizes these commands, because they are run at a terminal, where the help is at hand. */
export const ONLY_IN_HELP: readonly string[] = [
  "init",
  "create",
  "doctor",
  "remove",
  "recover",
  "secret",
  "token",
  "demo",
  "lab",
  "exercise",
  "explain",
  "sim",
  "check",
  "bench",
  "help",
  "version",
];
