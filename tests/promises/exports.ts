// Reads the exports of a checkout, and the example programs in their documentation.

export interface Documented {
  readonly jsDoc?: { readonly tags?: readonly { readonly kind: string }[] };
}

interface Declaration extends Documented {
  readonly kind: string;
}

interface Documentation {
  readonly nodes: Readonly<Record<string, { symbols: { name: string; declarations: Declaration[] }[] }>>;
}

/** Returns the sorted export names of each entry point. */
export async function exportNamesOf(checkout: string): Promise<Record<string, string[]>> {
  const names: Record<string, string[]> = {};
  for (const [entry, path] of await entriesOf(checkout)) {
    const { nodes } = await documentationOf(checkout, path);
    names[entry] = [...new Set(Object.values(nodes).flatMap(({ symbols }) => symbols.map(({ name }) => name)))].sort();
  }
  return names;
}

/** Returns the examples of the exported modules, by file name. */
export async function programsOf(checkout: string): Promise<[file: string, text: string][]> {
  const programs: [string, string][] = [];
  for (const [entry, path] of await entriesOf(checkout)) {
    const source = await Deno.readTextFile(`${checkout}/${path}`);
    const name = entry.split("/").slice(2).join("") || "node";
    for (const [index, [, example]] of [...source.matchAll(/^ \* ```ts\n([^]*?)^ \* ```$/gm)].entries()) {
      // The example itself runs too, perhaps at the same time: it keeps its ports.
      const text = example!.replace(/^ \* ?/gm, "").replace(/\b2345(\d)\b/g, "1945$1");
      programs.push([`${name}_${index + 1}.ts`, text]);
    }
  }
  return programs;
}

/** Checks the types of the programs and runs them, with the exports of the checkout. */
export async function verifyPrograms(checkout: string, folder: URL): Promise<void> {
  const { imports } = JSON.parse(await Deno.readTextFile(`${checkout}/src/npm_import_map.json`));
  for (const [entry, path] of await entriesOf(checkout)) imports[entry] = `file://${checkout}/${path}`;
  const map = await Deno.makeTempFile({ suffix: ".json" });
  await Deno.writeTextFile(map, JSON.stringify({ imports }));
  const programs = [...Deno.readDirSync(new URL("programs/", folder))].map(({ name }) => `programs/${name}`);
  const shared = [`--config=${checkout}/deno.json`, `--import-map=${map}`];
  await deno(["check", ...shared, ...programs], folder);
  for (const program of programs) await deno(["run", "-A", "--unstable-net", ...shared, program], folder);
  await Deno.remove(map);
}

export async function entriesOf(checkout: string): Promise<[entry: string, path: string][]> {
  const { name, exports } = JSON.parse(await Deno.readTextFile(`${checkout}/deno.json`));
  return Object.entries<string>(exports).map(([entry, path]) => [entry.replace(".", name), path.replace("./", "")]);
}

const documentations = new Map<string, Promise<Documentation>>();

/** Documents all entry points in one run, because they share most of their modules. */
export async function documentationOf(checkout: string, path: string): Promise<Documentation> {
  const { nodes } = await documentations.getOrInsertComputed(checkout, async () => {
    const paths = (await entriesOf(checkout)).map(([, path]) => path);
    return JSON.parse(await deno(["doc", "--json", "--import-map=src/npm_import_map.json", ...paths], checkout));
  });
  return { nodes: Object.fromEntries(Object.entries(nodes).filter(([url]) => url.endsWith(`/${path}`))) };
}

/** Runs Deno and returns its output. Throws if it fails. */
export async function deno(args: string[], cwd: string | URL): Promise<string> {
  const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, cwd, stderr: "inherit" }).output();
  if (!success) throw new Error(`deno ${args.join(" ")} failed in ${cwd}`);
  return new TextDecoder().decode(stdout);
}

export function isInternal({ jsDoc }: Documented): boolean {
  return jsDoc?.tags?.some(({ kind }) => kind === "internal") ?? false;
}
