// Real processes for the tests that stop a command's descendants.
import { ignoreErrors } from "../../src/system/platform/errors.ts";
import { until } from "../support/until.ts";

export function isRunning(pid: number): boolean {
  // Tests poll this, and starting `ps` is expensive.
  if (Deno.build.os === "linux") {
    return /^State:\s+[^Z\s]/m.test(ignoreErrors(() => Deno.readTextFileSync(`/proc/${pid}/status`)) ?? "");
  }
  const { stdout } = new Deno.Command("ps", { args: ["-o", "stat=", "-p", String(pid)] }).outputSync();
  return /^ *[^Z\s]/.test(new TextDecoder().decode(stdout));
}

/** The deadline must pass before a step would end by itself. */
export const untilKilled = (pid: number) => until(`process ${pid} ends`, () => !isRunning(pid), { timeoutMs: 20_000 });

/** A shell script that runs until it is signalled, and writes its process ID to a file. */
export class Step implements Disposable {
  readonly file = Deno.makeTempFileSync();

  /** `setUp` runs first, and finds the file in `$0`. */
  command(setUp = ":"): string {
    return `sh -c '${setUp}; echo $$ > "$0"; for i in $(seq 600); do sleep 0.05; done' ${this.file} 2> /dev/null`;
  }

  get text(): string {
    return Deno.readTextFileSync(this.file);
  }

  async started(): Promise<number> {
    await until("the step starts", () => this.text.endsWith("\n"));
    return parseInt(this.text);
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.file);
  }
}

/** Scripts whose step leaves the process group, the session, its parent or its environment. */
export const ESCAPES: readonly ((step: string) => string)[] = [
  (step) => `exec timeout 60 ${step}`,
  (step) => `timeout 60 ${step} | cat`,
  (step) => `env -i setsid ${step}; true`,
  (step) => `setsid -f ${step}; sleep 60`,
];
