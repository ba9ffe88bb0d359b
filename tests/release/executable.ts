// Unpacks the output of `deno compile` and runs its contents on Deno, for hosts that cannot download the compile
// runtime (denort). This tests the embedded files, imports and permissions, but not denort's loader or file system.
import { dirname } from "@std/path";
import { quoted } from "../../src/cli/shared/self.ts";

/** The fields of the embedded metadata that the tests use. */
interface Metadata {
  readonly code_cache_key: number | null;
  readonly entrypoint_key: string;
  readonly permissions: Record<string, string[] | boolean | null>;
  readonly v8_flags: string[];
  readonly unstable_config: { readonly features: string[] };
  readonly workspace_resolver: {
    readonly import_map: { readonly json: string };
    readonly jsr_pkgs: { readonly name: string; readonly exports: Record<string, string> }[];
  };
}

type TreeEntry =
  | { readonly File: { readonly n: string; readonly o: [offset: number, length: number] } }
  | { readonly Dir: { readonly n: string; readonly e: TreeEntry[] } };

export interface Executable {
  readonly metadata: Metadata;
  /** Contents by path from the repository root. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

/** Each section of an executable is preceded by its length, as a little-endian 64-bit integer. */
const LENGTH_BYTES = 8;

export function readExecutable(path: string): Executable {
  const bytes = Deno.readFileSync(path);
  const text = new TextDecoder("latin1").decode(bytes);
  const endOf = (start: number) => start + Number(new DataView(bytes.buffer).getBigUint64(start - LENGTH_BYTES, true));
  const jsonAt = (start: number) => JSON.parse(new TextDecoder().decode(bytes.subarray(start, endOf(start))));
  const metadataStart = text.lastIndexOf('{"argv":');
  const treeStart = text.indexOf('[{"Dir":', metadataStart);
  const contents = bytes.subarray(endOf(treeStart) + LENGTH_BYTES);
  const filesIn = (entries: readonly TreeEntry[], folder: string): [string, Uint8Array][] =>
    entries.flatMap((entry) => {
      if ("Dir" in entry) return filesIn(entry.Dir.e, `${folder}${entry.Dir.n}/`);
      const { n: name, o: [offset, length] } = entry.File;
      return [[folder + name, contents.subarray(offset, offset + length)]];
    });
  return { metadata: jsonAt(metadataStart), files: new Map(filesIn(jsonAt(treeStart), "")) };
}

/** Writes the embedded files to a folder, and returns the path of a script that runs them as the executable would. */
export function installStandIn({ metadata, files }: Executable, folder: string): string {
  for (const [path, bytes] of files) {
    Deno.mkdirSync(dirname(`${folder}/${path}`), { recursive: true });
    Deno.writeFileSync(`${folder}/${path}`, bytes);
  }
  const { imports } = JSON.parse(metadata.workspace_resolver.import_map.json);
  for (const { name, exports } of metadata.workspace_resolver.jsr_pkgs) {
    for (const [entry, path] of Object.entries(exports)) imports[entry.replace(".", name)] = path;
  }
  Deno.writeTextFileSync(`${folder}/imports.json`, JSON.stringify({ imports }));

  const script = `${folder}/paxos`;
  Deno.writeTextFileSync(
    `${folder}/preload.js`,
    `Object.defineProperty(Deno, "build", { value: { ...Deno.build, standalone: true } });
    Object.defineProperty(Deno, "execPath", { value: () => ${JSON.stringify(script)} });`,
  );
  const permissions = Object.entries(metadata.permissions).flatMap(([name, scope]) =>
    Array.isArray(scope) ? [`--${name.replace("_", "-")}${scope.length > 0 ? `=${scope}` : ""}`] : []
  );
  // denort ignores this feature.
  const features = metadata.unstable_config.features.filter((name) => name !== "no-legacy-abort");
  const command = [
    ...[Deno.execPath(), "run", "--no-config", "--no-prompt", "--cached-only"],
    ...permissions,
    ...features.map((name) => `--unstable-${name}`),
    `--v8-flags=${metadata.v8_flags.slice(1)}`,
    `--import-map=${folder}/imports.json`,
    `--preload=${folder}/preload.js`,
    `${folder}/${metadata.entrypoint_key}`,
  ];
  Deno.writeTextFileSync(script, `#!/bin/sh\nexec ${command.map(quoted).join(" ")} "$@"\n`, { mode: 0o755 });
  return script;
}
