// The README and the documents beside the code.

const root = new URL("../../", import.meta.url);

/** A document of the project. */
export interface Document {
  /** Its path from the root of the project. */
  readonly path: string;
  /** What it says, in Markdown. */
  readonly text: string;
}

/** A link of a document to a file of the project. */
export interface Link {
  /** The document that has it, by its path. */
  readonly from: string;
  /** Where it leads, by the path from the root of the project. */
  readonly target: string;
  /** The heading there, as it stands in the address; empty for the file as a whole. */
  readonly anchor: string;
}

/** The README first, then the documents in the order of their names. Needs permission to read. */
export function documents(): Document[] {
  return ["README.md", ...pagesIn("src/docs").sort()].map(read);
}

function pagesIn(folder: string): string[] {
  return [...Deno.readDirSync(new URL(`${folder}/`, root))].flatMap(({ name, isDirectory }) =>
    isDirectory ? pagesIn(`${folder}/${name}`) : name.endsWith(".md") ? [`${folder}/${name}`] : []
  );
}

/** The document at this path from the root of the project. */
export function read(path: string): Document {
  return { path, text: Deno.readTextFileSync(new URL(path, root)) };
}

/** Whether there is a file or a folder at this path from the root of the project. */
export function exists(path: string): boolean {
  try {
    return Deno.statSync(new URL(path, root)) !== null;
  } catch {
    return false;
  }
}

/** The links and pictures of a document that lead to files of the project. */
export function linksOf({ path, text }: Document): Link[] {
  return [...withoutCode(text).matchAll(/\]\(([^)\s]+)(?: "[^"]*")?\)/g)]
    .map(([, to]) => to!)
    .filter((to) => !/^[a-z]+:/.test(to))
    .map((to) => {
      const url = new URL(to, `file:///${path}`);
      return { from: path, target: url.pathname.slice(1), anchor: url.hash.slice(1) };
    });
}

/** The headings of a document as they stand in addresses, and earlier names of them. */
export function anchorsOf({ text }: Document): string[] {
  const earlier = [...text.matchAll(/^<a id="([^"]+)"><\/a>$/gm)].map(([, id]) => id!);
  const headings = [...withoutCode(text).matchAll(/^#+ (.*)$/gm)].map(([, title]) =>
    title!.toLowerCase().replace(/[^\p{L}\p{N} _-]/gu, "").replaceAll(" ", "-")
  );
  return [...headings, ...earlier];
}

/** The blocks of code of one language. */
export function blocksOf({ text }: Document, language: string): string[] {
  return [...text.matchAll(/^```(\w*)\n([\s\S]*?)^```/gm)].filter(([, of]) => of === language).map(([, , code]) =>
    code!
  );
}

/** The text between the headings of this title and of the next one of the same rank. */
export function sectionOf({ text }: Document, title: string): string {
  const [, rest] = text.split(`\n## ${title}\n`);
  if (rest === undefined) throw new Error(`there is no section "${title}"`);
  return rest.split("\n## ")[0]!;
}

function withoutCode(text: string): string {
  return text.replace(/^```[\s\S]*?^```/gm, "");
}
