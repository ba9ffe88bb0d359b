// The files of the page of the lab. From source, each module becomes JavaScript when the browser asks for it. A package
// or an executable contains the built page.
import { type Excerpts, extractExcerpts } from "../../learn/lab/excerpts.ts";
import { PAGE_FILES } from "../../learn/lab/files.ts";
import { HAS_SOURCES, load, ROOT, toJavaScript } from "../../server/http/page_sources.ts";
import { absentAsNull } from "../../system/storage/atomic_file.ts";

const SOURCES = new URL("../../learn/lab/page/", import.meta.url).href;
const PAGE = new URL("../../../dist/lab/", import.meta.url).href;

export const ENTRY = "src/learn/lab/page/main.ts";

/** The files that are not copies of those in `SOURCES`. */
const GENERATED = ["lab.js", "excerpts.json"];

/** The files that the lab shares with the page at /ui, by their paths from the root. */
const SHARED: Readonly<Record<string, string>> = {
  "styles/page.css": "src/server/ui/page.css",
  "icon.svg": "src/server/ui/icon.svg",
};

export interface PageFiles {
  /** Returns `undefined` if there is no such file. */
  get(name: string): Uint8Array<ArrayBuffer> | undefined;
}

export async function loadPage(): Promise<PageFiles> {
  const urlOf = (name: string): URL =>
    new URL(HAS_SOURCES ? name in SHARED ? ROOT + SHARED[name] : SOURCES + name : PAGE + name);
  const names = [...PAGE_FILES.keys()].filter((name) => !HAS_SOURCES || !GENERATED.includes(name));
  const files = new Map(
    await Promise.all(names.map(async (name) => [name, await load(urlOf(name))] as const)),
  );
  if (!HAS_SOURCES) return files;
  files.set("lab.js", new TextEncoder().encode(`import "./${ENTRY}";`));
  files.set("excerpts.json", excerpts());
  return { get: (name) => files.get(name) ?? moduleOf(name) };
}

/** Returns the excerpts of the source, which every installation has. */
export async function loadExcerpts(): Promise<Excerpts> {
  return JSON.parse(new TextDecoder().decode((await loadPage()).get("excerpts.json")));
}

function excerpts(): Uint8Array<ArrayBuffer> {
  const read = (path: string) => Deno.readTextFileSync(new URL(path, ROOT));
  return new TextEncoder().encode(JSON.stringify(extractExcerpts(read)));
}

/** Returns a module of the source as JavaScript. `name` is its path from the root of the project. */
function moduleOf(name: string): Uint8Array<ArrayBuffer> | undefined {
  if (!/^src\/[\w/]+\.ts$/.test(name)) return undefined;
  const source = absentAsNull(() => Deno.readTextFileSync(new URL(name, ROOT)));
  return source === null ? undefined : new TextEncoder().encode(toJavaScript(source));
}
