// The way from the lab to the real program and its code.

/** What to do after the lab, in order. `code` is a command, or a path in the project. */
export const PATH: readonly { readonly title: string; readonly text: string; readonly code: string }[] = [
  {
    title: "Three terminals",
    text: "Run real nodes A, B and C, as in the tutorial (src/docs/guides/tutorial.md).",
    code: "paxos serve A",
  },
  {
    title: "The reading list",
    text: "Read “Multi-Paxos in 1,500 lines”.",
    code: "src/docs/internals/architecture.md",
  },
  { title: "Six exercises", text: "Write each part yourself, and have it graded.", code: "paxos exercise" },
];

/** Returns the note that ends a lesson for which `paxos exercise` has a task. */
export function exerciseNote(number: number): string {
  return `Write this part yourself: \`paxos exercise ${number}\``;
}
