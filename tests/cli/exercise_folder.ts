import { CORRECT, edited } from "../learn/exercises/lazy_answers.ts";
import { paxos } from "./fake_terminal.ts";

export const NAMES = Object.keys(CORRECT) as (keyof typeof CORRECT)[];

/** A temporary folder of answers. */
export class Folder implements Disposable {
  readonly path = Deno.makeTempDirSync({ prefix: "paxos exercises " });
  #count = 0;

  pathOf(name: keyof typeof CORRECT): string {
    return `${this.path}/${NAMES.indexOf(name) + 1}_${name}.ts`;
  }

  async run(...args: string[]): Promise<{ code: number; text: string; errors: string }> {
    const { code, printed, noted } = await paxos(["exercise", ...args, "--dir", this.path]);
    return { code, text: printed.join("\n"), errors: noted.join("\n") };
  }

  /** Grades a variant of the correct answer. Each gets a new file, because a module is loaded only once. */
  grade(name: keyof typeof CORRECT, from: string | RegExp, to: string, ...args: string[]) {
    const path = `${this.path}/try${this.#count++}.ts`;
    const source = edited(CORRECT[name], [[from, to]]);
    Deno.writeTextFileSync(path, source);
    return this.run(name, path, ...args).then((result) => ({ ...result, path, source }));
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.path, { recursive: true });
  }
}
