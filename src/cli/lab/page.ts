// The files of the page of the lab. From source, each module becomes JavaScript when the browser asks for it. A package
// or an executable contains the built page.
import { stripTypeScriptTypes } from "node:module";
import { type Excerpts, extractExcerpts } from "../../learn/lab/excerpts.ts";
import { PAGE_FILES } from "../../learn/lab/files.ts";
import { ConfigurationError, NetworkError } from "../../system/platform/errors.ts";
import { absentAsNull } from "../../system/storage/atomic_file.ts";

export const ROOT: string = new URL("../../../", import.meta.url).href;
const SOURCES = new URL("../../learn/lab/page/", import.meta.url).href;
const PAGE = new URL("../../../dist/lab/", import.meta.url).href;

export const ENTRY = "src/learn/lab/page/main.ts";

/** Whether the program runs from its source files. */
export const HAS_SOURCES: boolean = PAGE.startsWith("file:") && !Deno.build.standalone;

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

/**
 * Returns a module and all that it imports as JavaScript, by their paths from the root. Other work continues between
 * two modules.
 */
export async function loadModules(entry: string): Promise<Map<string, string>> {
  const scripts = new Map<string, string>();
  const urls = new Set([ROOT + entry]);
  for (const url of urls) {
    const script = toJavaScript(await Deno.readTextFile(new URL(url)));
    scripts.set(url.slice(ROOT.length), script);
    // The transpiler may put an import on the last line of a comment. Examples within comments must not match.
    for (const [, path] of script.matchAll(/(?:^|\*\/ )(?:import|export)(?: [^";]* from)? "(\.[^"]+\.ts)";/gm)) {
      urls.add(new URL(path!, url).href);
    }
  }
  return scripts;
}

function toJavaScript(source: string): string {
  return stripTypeScriptTypes(source, { mode: "transform" });
}

/** Reads a local file, or downloads it when the program runs from a remote package. */
export async function load(url: URL): Promise<Uint8Array<ArrayBuffer>> {
  if (url.protocol === "file:") return await Deno.readFile(url);
  const response = await fetch(url).catch(() => null);
  if (response?.ok) return await response.bytes();
  throw new NetworkError(`Cannot download the lab: ${url} does not answer`);
}

export async function bundleScript(entry: URL): Promise<Uint8Array<ArrayBuffer>> {
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["bundle", "--quiet", "--platform=browser", "--minify", entry.href],
    // The user's folder may have a deno.json of its own.
    cwd: new URL(ROOT),
    env: { NO_COLOR: "1" },
  }).output();
  if (success) return stdout;
  throw new ConfigurationError(
    `Cannot bundle the page: ${new TextDecoder().decode(stderr).trim()}. ` +
      "The first time, the bundler comes from the npm registry: check that this host can reach it.",
  );
}
