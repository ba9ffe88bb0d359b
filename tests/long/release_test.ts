// What is released: the package, the executables, and the workflow that makes them.
import { bundlePage } from "../../src/cli/lab/page.ts";
import { ENVIRONMENT } from "../../src/cli/shared/self.ts";
import { PAGE_FILES } from "../../src/lab/files.ts";
import { compileArgs, TARGETS } from "../../src/release/build.ts";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { read } from "../support/documents.ts";
import { tokensOf } from "../support/source.ts";
import { Registry } from "../release/registry.ts";

const root = new URL("../../", import.meta.url);

/** Runs a command, by default in the root of the project, and gives all that it prints. It must succeed. */
async function output(command: string, args: string[], env: Record<string, string>, cwd: URL | string = root) {
  const { success, stdout, stderr } = await new Deno.Command(command, { args, env, cwd, stdin: "null" }).output();
  const [printed, said] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  assert(success, `${command} ${args.join(" ")}: ${printed}${said}`);
  return printed! + said!;
}

systemTest("the package holds the program and no more, and runs once it is installed", async () => {
  await bundlePage();
  await using registry = new Registry();
  const published = await output(Deno.execPath(), ["publish", "--dry-run", "--allow-dirty"], registry.env);
  const files = [...published.matchAll(/^\s+(file:\S+) \(/gm)].map(([, url]) => url!.slice(root.href.length));
  assertEquals(
    new Set(files.filter((path) => !/^src\/.*\.ts$/.test(path))),
    new Set(["CHANGELOG.md", "LICENSE", "README.md", "deno.json", "main.ts", ...PAGE]),
  );
  registry.publish(root, files);

  const home = Deno.makeTempDirSync({ prefix: "paxos-install-" });
  try {
    const env = { ...registry.env, DENO_INSTALL_ROOT: home, TMPDIR: home };
    const install = /^deno (install .* jsr:.*)$/m.exec(read("src/docs/guides/install.md").text)![1]!;
    await output(Deno.execPath(), install.split(" "), env, home);
    const smoke = new URL("../release/smoke.sh", import.meta.url).pathname;
    await output("bash", [smoke, `${home}/bin/paxos`], env, home);
  } finally {
    Deno.removeSync(home, { recursive: true });
  }
});

systemTest(
  "an executable holds the modules of the program, its workers and the lab, and nothing else",
  async () => {
    await bundlePage();
    await using registry = new Registry();
    const folder = Deno.makeTempDirSync({ prefix: "paxos-compile-" });
    try {
      // The runtime of executables may be out of reach. Deno itself can be packed into as well, but the result does not run.
      const env = { ...registry.env, DENORT_BIN: Deno.execPath() };
      await output(Deno.execPath(), compileArgs(Deno.build.target, `${folder}/paxos`), env);
      const { modules } = JSON.parse(await output(Deno.execPath(), ["info", "--json", "main.ts"], env));
      const known = new Set(modules.map(({ specifier }: { specifier: string }) => specifier.replace(root.href, "")));
      const others = embeddedIn(Deno.readFileSync(`${folder}/paxos`)).filter((path) => !known.has(path));
      // Deno adds the package.json that it finds.
      assertEquals(others, [...PAGE, "package.json", "src/cli/check/worker.ts", "src/cli/sim/worker.ts"].sort());
    } finally {
      Deno.removeSync(folder, { recursive: true });
    }
  },
);

/** The built page of the lab. */
const PAGE = [...PAGE_FILES.keys()].map((name) => `dist/lab/${name}`);

/** A file or a folder, as `deno compile` lists them. */
type Entry = { readonly File: { readonly n: string } } | { readonly Dir: { readonly n: string; readonly e: Entry[] } };

/** The files in an executable, by their paths from the root of the project. A package from npm would be among them, whole. */
function embeddedIn(bytes: Uint8Array): string[] {
  const text = new TextDecoder("latin1").decode(bytes);
  const begin = text.indexOf('[{"Dir":', text.lastIndexOf('{"argv":'));
  const length = Number(new DataView(bytes.buffer).getBigUint64(begin - 8, true));
  const paths = (entries: readonly Entry[], folder: string): string[] =>
    entries.flatMap((entry) =>
      "Dir" in entry ? paths(entry.Dir.e, `${folder}${entry.Dir.n}/`) : [`${folder}${entry.File.n}`]
    );
  return paths(JSON.parse(text.slice(begin, begin + length)), "").sort();
}

systemTest("an executable may read exactly the environment variables that the program looks up", () => {
  const named = new Set<string>();
  const visit = (folder: URL): void => {
    for (const { name, isDirectory } of Deno.readDirSync(folder)) {
      if (isDirectory) visit(new URL(`${name}/`, folder));
      else if (name.endsWith(".ts")) {
        for (const variable of lookedUp(Deno.readTextFileSync(new URL(name, folder)))) named.add(variable);
      }
    }
  };
  for (const layer of ["runtime", "client", "cli"]) visit(new URL(`src/${layer}/`, root));
  assertEquals([...named].sort(), [...ENVIRONMENT].sort());
});

/** The names in `env("NAME")`, `terminal.env("NAME")`, `Deno.env.get("NAME")` and `fromEnv(env, "NAME")`. */
function lookedUp(source: string): string[] {
  const tokens = tokensOf(source);
  return tokens.flatMap(({ text }, at) => {
    const before = tokens.slice(Math.max(at - 4, 0), at).map((token) => token.text).join("");
    return /^"[A-Z_]+"$/.test(text) && /(env\(|env\.get\(|fromEnv\(env,)$/.test(before) ? [text.slice(1, -1)] : [];
  });
}

systemTest("the workflow tries every executable on a machine of its own platform", () => {
  const { text } = read(".github/workflows/release.yml");
  const tried = [...text.matchAll(/^ +- \{ runner: \S+, file: (\S+) \}$/gm)].map(([, file]) => file);
  assertEquals(tried, Object.keys(TARGETS));
});

systemTest("the release workflow publishes with the version of Deno that `.ci/run` installs", () => {
  const version = /^deno_version=(.*)$/m.exec(read(".ci/run").text)![1]!;
  const named = [...read(".github/workflows/release.yml").text.matchAll(/deno@(\S+)/g)].map(([, found]) => found);
  assertEquals(new Set(named), new Set([version]));
});
