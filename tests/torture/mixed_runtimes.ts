// Chooses between Deno and Node.js each time that a node of the torture test starts.
import { join } from "node:path";
import { Random } from "../../src/machine/define/random.ts";
import type { Program } from "../support/paxos_process.ts";
import { FAULTY_NODE } from "./node.ts";
import { createNodeJsProject, EMBEDDED_NODE } from "./node_js_project.ts";

const MODULES = ["faulty_embedded_node", "faulty_socket", "journal_caller", "journal", "keyed_journal", "responses"]
  .map((name) => import.meta.resolve(`./${name}.ts`));

export class MixedRuntimes {
  /** The starts on each runtime, and how many of them have changed a node's runtime. */
  readonly starts = { "Deno": 0, "Node.js": 0, "changes": 0 };
  readonly #last = new Map<string, string>();
  readonly #random: Random;

  /** `nodeJs` is the path of the program. */
  constructor(readonly nodeJs: string, seed: number) {
    this.#random = new Random(seed, 2);
  }

  get haveBothRun(): boolean {
    return this.starts.Deno > 0 && this.starts["Node.js"] > 0;
  }

  install(directory: string): void {
    createNodeJsProject(directory, [EMBEDDED_NODE, ...MODULES]);
  }

  /** Returns the program for a node's next start. `directory` is the one that `install` was given. */
  next(name: string, directory: string): Program {
    const runtime = this.#random.pick(["Deno", "Node.js"] as const);
    this.starts[runtime]++;
    if ((this.#last.get(name) ?? runtime) !== runtime) this.starts.changes++;
    this.#last.set(name, runtime);
    if (runtime === "Deno") return FAULTY_NODE;
    return { command: this.nodeJs, args: [join(directory, "faulty_embedded_node.ts")] };
  }
}
