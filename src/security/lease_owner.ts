// A lease's owner is the first line of its note, which nodes of every release replicate and keep.

const OWNER = /^token (\S+)\n/;

export function noteWithOwner(owner: string, note: string = ""): string {
  return `token ${owner}\n${note}`;
}

/** Returns the name of the token that has granted a lease, and the note as its client gave it. */
export function splitNote(stored: string = ""): { readonly owner: string | null; readonly note: string } {
  const [line = "", owner = null] = OWNER.exec(stored) ?? [];
  return { owner, note: stored.slice(line.length) };
}
