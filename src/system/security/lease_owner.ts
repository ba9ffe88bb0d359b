// The HTTP service records a lease's owner as the first line of its note.

const OWNER = /^token (\S+)\n/;

export function noteWithOwner(owner: string, note: string = ""): string {
  return `token ${owner}\n${note}`;
}

/** Returns the name of the token that has granted a lease, and the note as its client gave it. */
export function splitNote(stored: string = ""): { readonly owner: string | null; readonly note: string } {
  const [line = "", owner = null] = OWNER.exec(stored) ?? [];
  return { owner, note: stored.slice(line.length) };
}

/** Returns the TTL and the node with which a Consul session was created; `null` for a lease of the native API. */
export function parseSessionNote(stored?: string): { readonly ttl: string; readonly node: string } | null {
  const found = /^consul (\S*) (.*)$/s.exec(splitNote(stored).note);
  return found && { ttl: found[1]!, node: found[2]! };
}
