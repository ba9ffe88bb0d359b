// Type-checks and runs the examples in documentation comments. They share one isolate, because `deno test --doc` loads
// the library again for each. Unlike there, an example gets no implicit imports, and its output is checked.
import { ROOT } from "../support/source.ts";
import type { Files } from "./layers.ts";

export interface Example {
  readonly path: string;
  /** The line of its opening fence. */
  readonly line: number;
  readonly code: string;
}

/** A line such as `console.log(1 + 1); // 2`. An explanation may follow the output after a colon. */
const PRINT = /console\.log(\(.*\);) \/\/ (.*)$/gm;

/** Precedes an example that uses `client` without declaring it. Each gets a cluster of its own. */
const CLIENT =
  'import { runNode } from "@paxos/paxos/server"; await using _node = await runNode({ temporary: true }); const { client } = _node;';

export function examplesIn(files: Files): Example[] {
  return [...files].flatMap(([path, source]) =>
    Array.from(source.matchAll(/^ +\* ```(?:ts|typescript|js)\n([^]*?)^ +\* ```$/gm), ({ 1: block, index }) => ({
      path,
      line: source.slice(0, index).split("\n").length,
      code: block!.replace(/^ +\* ?/gm, ""),
    }))
  );
}

/** Returns a module that fails unless each stated output is printed. The code keeps its line numbers. */
function moduleOf({ line, code }: Example): string {
  const outputs: string[] = [];
  const body = code.replace(PRINT, (_, call, output) => `_outputs.printer(${outputs.push(output) - 1})${call}`);
  const needsClient = /\bclient\./.test(code) && !/\bclient =|\brunNode\b/.test(code);
  const prelude = [
    `import { StatedOutputs } from "${import.meta.resolve("./stated_outputs.ts")}";`,
    `const _outputs = new StatedOutputs(${JSON.stringify(outputs)});`,
    needsClient ? CLIENT : "",
  ];
  return `${prelude.join(" ")}${"\n".repeat(line)}${body}_outputs.check();\n`;
}

/** Returns the report of `deno test`, in which each example is a test named `path:line`. */
export async function runExamples(examples: readonly Example[]): Promise<{ success: boolean; report: string }> {
  const directory = Deno.makeTempDirSync();
  try {
    const tests = examples.map((example) => {
      const file = `${example.line}.${example.path.replaceAll("/", ".")}`;
      Deno.writeTextFileSync(`${directory}/${file}`, moduleOf(example));
      return `Deno.test("${example.path}:${example.line}", async () => void await import("./${file}"));`;
    });
    Deno.writeTextFileSync(`${directory}/all.ts`, tests.join("\n"));
    const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
      args: ["test", "-A", "--config=deno.json", "--import-map=src/npm_import_map.json", `${directory}/all.ts`],
      cwd: ROOT,
      env: { NO_COLOR: "1" },
      // An example of a watch may wait for ever.
      signal: AbortSignal.timeout(180_000),
    }).output();
    return { success, report: new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr) };
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}
