// The paragraphs of the help that commands.md leaves out, because another page of the manual covers them.

interface Covered {
  /** Links to those pages. */
  readonly by: readonly string[];
  /** The first words of each paragraph. */
  readonly paragraphs: readonly string[];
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
    paragraphs: ["If KEY is a query", "When watch is stopped"],
  },
  "kv": { by: ["[Keys](../guides/keys.md)"], paragraphs: ["Any node may"] },
  "kv put": { by: ["[Keys](../guides/keys.md)"], paragraphs: ["Without --ttl"] },
  "kv del": { by: ["[JSON](json.md#commands)"], paragraphs: ["With --prefix or --all"] },
  "kv import": { by: ["[Import](../guides/import.md)", "[Formats](formats.md)"], paragraphs: ["FILE ("] },
  "kv export": {
    by: ["[Export](../guides/import.md#export-a-prefix)", "[Backups](backups.md)"],
    paragraphs: ["Writes a consistent"],
  },
  "kv history": { by: ["[Keys](../guides/keys.md#undo-a-mistake)"], paragraphs: ["`paxos kv get"] },
  "lease": { by: ["[Leases](../guides/keys.md#leases)"], paragraphs: ["When a lease ends"] },
  "elect": {
    by: ["[Guide](../guides/elect.md)", "[Elections](elections.md)"],
    paragraphs: ["Run the same", "A service runs", "A host that resumes", "If a job succeeds quickly", "Times are"],
  },
  "jobs": { by: ["[States](../guides/elect.md#see-what-runs)"], paragraphs: ["A holder is shown"] },
  "init": {
    by: ["[Deploy](../guides/deploy.md)", "[Security](../guides/security.md#the-secret)"],
    paragraphs: ["A cluster that other"],
  },
  "doctor": {
    by: ["[Diagnose](../guides/operations.md#diagnose)", "[Findings](findings.md)"],
    paragraphs: ["Asks all nodes"],
  },
  "remove": {
    by: ["[Operations](../guides/operations.md#remove-a-member)"],
    paragraphs: ["Use it to", "To let a removed"],
  },
  "backup": {
    by: ["[Guide](../guides/recovery.md#back-up-and-restore)", "[Backups](backups.md)"],
    paragraphs: ["Writes all values"],
  },
  "verify": { by: ["[Checksums](backups.md#checksums)"], paragraphs: ["Reads FILE"] },
  "restore": {
    by: ["[Guide](../guides/recovery.md#back-up-and-restore)", "[Backups](backups.md)"],
    paragraphs: ["A state machine's keys"],
  },
  "recover": { by: ["[Recovery](../guides/recovery.md#disaster-recovery)"], paragraphs: ["Stop all nodes"] },
  "secret": { by: ["[Security](../guides/security.md#rotate-the-secret)"], paragraphs: ["Each step"] },
  "token": { by: ["[Applications](../guides/applications.md)"], paragraphs: ["These commands"] },
  "demo": { by: ["[README](../../../README.md)"], paragraphs: ["Type a value"] },
  "lab": {
    by: ["[Tutorial](../guides/tutorial.md#see-it-in-the-lab)", "[Hosting](../guides/exercises.md#host-the-lab)"],
    paragraphs: ["The page has"],
  },
  "exercise": { by: ["[Exercises](../guides/exercises.md)"], paragraphs: ["Without EXERCISE"] },
  "exercise serve": { by: ["[Exercises](../guides/exercises.md#run-them-together)"], paragraphs: ["Start A, B"] },
  "explain": { by: ["[Tutorial](../guides/tutorial.md#3-start-three-nodes)"], paragraphs: ["Each change"] },
  "sim": { by: ["[Storms](../internals/testing.md#storms)"], paragraphs: ["A storm is", "For an exhaustive"] },
  "check": { by: ["[Testing](../internals/testing.md)"], paragraphs: ["Can two nodes", "Use it after"] },
  "version": { by: ["[JSON](json.md#commands)"], paragraphs: ["Prints the version"] },
};
