// Reads the README, src/docs and the reading list. All paths are relative to the repository root.

const root = new URL("../../", import.meta.url);

export interface Document {
  readonly path: string;
  readonly text: string;
}

/** A link from a document to a file in the repository. */
export interface Link {
  readonly from: string;
  readonly target: string;
  /** The URL fragment; empty for a link to the whole file. */
  readonly anchor: string;
}

/** Returns the README, then the other documents sorted by path. */
export function documents(): Document[] {
  return ["README.md", ...pagesIn("src").sort().filter((path) => !path.startsWith("src/release/"))].map(read);
}

function pagesIn(folder: string): string[] {
  return [...Deno.readDirSync(new URL(`${folder}/`, root))].flatMap(({ name, isDirectory }) =>
    isDirectory ? pagesIn(`${folder}/${name}`) : name.endsWith(".md") ? [`${folder}/${name}`] : []
  );
}

export function read(path: string): Document {
  return { path, text: Deno.readTextFileSync(new URL(path, root)) };
}

export function exists(path: string): boolean {
  try {
    return Deno.statSync(new URL(path, root)) !== null;
  } catch {
    return false;
  }
}

/** Returns the relative links and images of a document. */
export function linksOf({ path, text }: Document): Link[] {
  return [...withoutCode(text).matchAll(/\]\(([^)\s]+)(?: "[^"]*")?\)/g)]
    .map(([, to]) => to!)
    .filter((to) => !/^[a-z]+:/.test(to))
    .map((to) => {
      const url = new URL(to, `file:///${path}`);
      return { from: path, target: url.pathname.slice(1), anchor: url.hash.slice(1) };
    });
}

/** Returns the anchors of a document: its heading slugs. */
export function anchorsOf({ text }: Document): string[] {
  return [...withoutCode(text).matchAll(/^#+ (.*)$/gm)].map(([, title]) =>
    title!.toLowerCase().replace(/[^\p{L}\p{N} _-]/gu, "").replaceAll(" ", "-")
  );
}

/** Returns the fenced code blocks in one language. */
export function blocksOf({ text }: Document, language: string): string[] {
  return [...text.matchAll(/^```(\w*)\n([\s\S]*?)^```/gm)].filter(([, of]) => of === language).map(([, , code]) =>
    code!
  );
}

/** Returns the body of the second-level section with this title. */
export function sectionOf({ text }: Document, title: string): string {
  const [, rest] = text.split(`\n## ${title}\n`);
  if (rest === undefined) throw new Error(`there is no section "${title}"`);
  return rest.split("\n## ")[0]!;
}

function withoutCode(text: string): string {
  return text.replace(/^```[\s\S]*?^```/gm, "");
}
