// The parts of the help that commands.md leaves out, because another page of the manual covers them, the command prints
// them itself, they only repeat the general exit codes, or they describe output that explains itself.

interface Covered {
  /** Links to those pages. */
  readonly by?: readonly string[];
  /** The first words of each paragraph. */
  readonly paragraphs?: readonly string[];
  /** The first words of single sentences in the other paragraphs. */
  readonly sentences?: readonly string[];
  /** The first words of each table's title. */
  readonly tables?: readonly string[];
}

export const COVERED: Readonly<Record<string, Covered>> = {
  "serve": {
    by: [
      "[Deploy](../guides/deploy.md)",
      "[Logs](../guides/operations.md#logs)",
      "[Configuration](configuration.md#the-environment)",
    ],
    paragraphs: ["Start one node", "The node runs until", "Without a file"],
  },
  "watch": {
    by: ["[Live queries](machines.md#live-queries)", "[Stopping](elections.md#how-a-command-is-stopped)"],
    paragraphs: ["If KEY is a query", "When watch is stopped", "Without a terminal"],
  },
  "kv": { by: ["[Keys](../guides/keys.md)"], paragraphs: ["Any node may"] },
  "kv put": { by: ["[Keys](../guides/keys.md)"], paragraphs: ["Without --ttl"], sentences: ["Exit codes are"] },
  "kv del": {
    by: ["[JSON](json.md#commands)", "[Many keys](../guides/keys.md#many-keys)"],
    paragraphs: ["With --prefix or --all"],
    sentences: ["A prefix is deleted"],
  },
  "kv list": {
    by: ["[Many keys](../guides/keys.md#many-keys)"],
    paragraphs: ["Control characters"],
    sentences: ["The list shows"],
  },
  "kv watch": {
    by: ["[Keys](../guides/keys.md#watch-for-changes)"],
    paragraphs: ["COMMAND runs once"],
    sentences: ["If a key changes quickly"],
  },
  "kv import": { by: ["[Import](../guides/import.md)", "[Formats](formats.md)"], paragraphs: ["FILE ("] },
  "kv export": {
    by: ["[Export](../guides/import.md#export-a-prefix)", "[Backups](backups.md)"],
    paragraphs: ["Writes a consistent", "Exit codes"],
  },
  "kv history": { by: ["[Keys](../guides/keys.md#undo-a-mistake)"], paragraphs: ["`paxos kv get"] },
  "kv rollback": { paragraphs: ["It refuses"], sentences: ["Exit codes are"] },
  "kv reopen": { by: ["[Closed keys](backups.md#closed-keys)"], paragraphs: ["Use it only"] },
  "lease": { by: ["[Leases](../guides/keys.md#leases)"], paragraphs: ["When a lease ends"] },
  "lease list": { sentences: ["Each line has", "A long list"] },
  "machine": { paragraphs: ["Exit codes"] },
  "machine items": { paragraphs: ["--json adds"] },
  "lease show": { by: ["[lease list](#lease-list)"], sentences: ["The remaining time", "It can be too high"] },
  "elect": {
    by: ["[Guide](../guides/elect.md)", "[Elections](elections.md)"],
    paragraphs: ["Run the same", "A service runs", "A host that resumes", "Times are"],
    sentences: ["Your storage should"],
  },
  "jobs": {
    by: ["[States](../guides/elect.md#see-what-runs)"],
    paragraphs: ["A holder is shown"],
    sentences: ["Lists the jobs"],
  },
  "init": {
    by: [
      "[Deploy](../guides/deploy.md)",
      "[Security](../guides/security.md#the-secret)",
      "[Configuration](configuration.md)",
    ],
    paragraphs: ["A cluster that other"],
    sentences: ["Copy the file", "Writes paxos.json"],
    tables: ["Keys of paxos.json", "Timing keys"],
  },
  "create": {
    by: ["[Configuration](configuration.md#create-a-cluster)"],
    paragraphs: ["A node without", "Nodes that all"],
  },
  "status": { paragraphs: ["Prints a table"] },
  "doctor": {
    by: ["[Diagnose](../guides/operations.md#diagnose)", "[Findings](findings.md)"],
    paragraphs: ["Asks all nodes", "Exit codes"],
  },
  "quota": { by: ["[The quota](limits.md#the-quota)"], paragraphs: ["Exit codes"], sentences: ["Reads, deletions"] },
  "remove": {
    by: ["[Operations](../guides/operations.md#remove-a-member)"],
    paragraphs: ["Use it to", "It is refused", "To let a removed"],
  },
  "backup": {
    by: [
      "[Guide](../guides/recovery.md#back-up-and-restore)",
      "[Backups](backups.md)",
      "[Archive](../guides/archive.md)",
    ],
    paragraphs: ["Writes all values", "With --follow", "Exit codes"],
  },
  "verify": { by: ["[Checksums](backups.md#checksums)"], paragraphs: ["Reads FILE", "For an archive"] },
  "restore": {
    by: ["[Guide](../guides/recovery.md#back-up-and-restore)", "[Backups](backups.md)"],
    paragraphs: ["A state machine's keys"],
  },
  "recover": {
    by: ["[Recovery](../guides/recovery.md#disaster-recovery)", "[Conversion](upgrading.md#convert-stored-data)"],
    paragraphs: ["Stop all nodes", "With the state files"],
  },
  "secret": {
    by: ["[Security](../guides/security.md#rotate-the-secret)"],
    paragraphs: ["Each step", "Without a step", "Exit codes"],
  },
  "token": { by: ["[Applications](../guides/applications.md)"], paragraphs: ["These commands"] },
  "demo": { by: ["[README](../../../README.md)"], paragraphs: ["Type a value", "The nodes are real"] },
  "lab": {
    by: ["[Tutorial](../guides/tutorial.md#see-it-in-the-lab)", "[Hosting](../guides/exercises.md#host-the-lab)"],
    paragraphs: ["The page has"],
  },
  "exercise": { by: ["[Exercises](../guides/exercises.md)"], paragraphs: ["Without EXERCISE"] },
  "exercise serve": { by: ["[Exercises](../guides/exercises.md#run-them-together)"], paragraphs: ["Start A, B"] },
  "exercise propose": { paragraphs: ["Adds a random tag"] },
  "explain": { by: ["[Tutorial](../guides/tutorial.md#3-start-three-nodes)"], paragraphs: ["Each change"] },
  "sim": { by: ["[Storms](../internals/testing.md#storms)"], paragraphs: ["A storm is", "For an exhaustive"] },
  "check": { by: ["[Testing](../internals/testing.md)"], paragraphs: ["Can two nodes", "Use it after"] },
  "bench": {
    by: ["[Benchmarks](benchmarks.md#measure-it-yourself)"],
    paragraphs: ["To compare two"],
    sentences: ["It reports operations", "The baseline is", "The fair baseline"],
  },
  "version": { by: ["[JSON](json.md#commands)"], paragraphs: ["Prints the version"] },
};
