// Reads the files of a page from the installation of this program, and turns its modules into JavaScript.
import { stripTypeScriptTypes } from "node:module";
import { ConfigurationError, NetworkError } from "../../system/platform/errors.ts";

export const ROOT: string = new URL("../../../", import.meta.url).href;

/** Whether the program runs from its source files. */
export const HAS_SOURCES: boolean = ROOT.startsWith("file:") && !Deno.build.standalone;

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

export function toJavaScript(source: string): string {
  // Deno has this mode, but a project that links this file may have the types of Node.js 26, which lack it.
  return stripTypeScriptTypes(source, { mode: "transform" as "strip" });
}

/** Reads a local file, or downloads it when the program runs from a remote package. */
export async function load(url: URL): Promise<Uint8Array<ArrayBuffer>> {
  if (url.protocol === "file:") return await Deno.readFile(url);
  const response = await fetch(url).catch(() => null);
  if (response?.ok) return await response.bytes();
  throw new NetworkError(`Cannot download the page: ${url} does not answer`);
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
