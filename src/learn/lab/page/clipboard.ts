/// <reference lib="dom" />
// Copies results and links to the clipboard.

/** Returns the absolute URL of a fragment on this page. */
export function addressOf(hash: string): string {
  return location.href.split("#")[0] + hash;
}

/** Returns a warning if the page is served on loopback, where others cannot open its links. */
function warning(): string | null {
  const isLocal = ["localhost", "127.0.0.1", "[::1]", ""].includes(location.hostname);
  return isLocal ? "This page runs on your computer, so its links work only here." : null;
}

/** Copies text to the clipboard. Resolves with a status message. */
export async function copy(text: string): Promise<string> {
  try {
    await navigator.clipboard.writeText(text);
    return ["Copied.", warning()].filter((part) => part !== null).join(" ");
  } catch {
    return `Your browser does not let the page copy. Here it is: ${text}`;
  }
}
