// The test's end of a process that runs host.ts.
import { PaxosProcess } from "../../../support/paxos_process.ts";
import type { Failure, Letter, Methods, Reply } from "./host.ts";

export type Answer<Method extends keyof Methods> = Awaited<ReturnType<Methods[Method]>>;

export class RequestError extends Error {
  constructor(host: string, method: string, readonly failure: Failure) {
    super(`${method} has failed at host ${host} (${failure.kind}): ${failure.reason}`);
  }
}

const HOST = import.meta.resolve("./host.ts");

export class HostProcess {
  /** Gets the letters that the workers send, and any other output as text. */
  listener: (output: Letter | string) => void = () => {};
  readonly #process: PaxosProcess;
  readonly #requests = new Map<number, (reply: Reply) => void>();
  #serial = 0;

  /** `release` is the directory of an earlier release of the library. */
  constructor(readonly name: string, release?: URL) {
    const map = release && `--import-map=${new URL("src/npm_import_map.json", release)}`;
    const program = map ? ["run", "-A", "--quiet", "--no-check", "--unstable-net", map, HOST] : HOST;
    this.#process = new PaxosProcess([name], (line) => this.#receive(line), {}, program);
  }

  /** Rejects with a `RequestError` if the method throws, and with another error if the process exits. */
  async ask<Method extends keyof Methods>(
    method: Method,
    ...args: Parameters<Methods[Method]>
  ): Promise<Answer<Method>> {
    const serial = ++this.#serial;
    const replied = new Promise<Reply>((resolve) => this.#requests.set(serial, resolve));
    await this.#process.tell(JSON.stringify([serial, method, ...args]));
    const reply = await Promise.race([replied, this.#process.exited]);
    this.#requests.delete(serial);
    if (typeof reply === "number") {
      throw new Error(`host ${this.name} has exited with ${reply}:\n${this.#process.tail}`);
    }
    if (reply.failure !== undefined) throw new RequestError(this.name, method, reply.failure);
    return reply.result as Answer<Method>;
  }

  #receive(line: string): void {
    const output: Reply | Letter | string = line.startsWith("{") ? JSON.parse(line) : line;
    if (typeof output === "object" && "serial" in output) this.#requests.get(output.serial)?.(output);
    else this.listener(output);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process.kill();
  }
}

/** The processes of three hosts. One scenario after the other can use them, as long as each passes. */
export class HostProcesses implements AsyncDisposable {
  readonly byName: ReadonlyMap<string, HostProcess>;

  constructor(release?: URL) {
    this.byName = new Map(["A", "B", "C"].map((name) => [name, new HostProcess(name, release)]));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.byName.values()].map((process) => process[Symbol.asyncDispose]()));
  }
}
