/** Compares what an example prints with what its comments state. */
export class StatedOutputs {
  readonly #printed = new Map<number, string[]>();

  constructor(private readonly stated: readonly string[]) {}

  /** Returns the replacement of `console.log` for one statement. It never throws, because an example may catch. */
  printer(index: number): (...values: unknown[]) => void {
    return (...values) => {
      const words = values.map((value) => typeof value === "string" ? value : Deno.inspect(value));
      this.#printed.set(index, [...this.#printed.get(index) ?? [], words.join(" ")]);
    };
  }

  check(): void {
    for (const [index, stated] of this.stated.entries()) {
      const printed = this.#printed.get(index);
      if (printed === undefined) throw new Error(`the example never prints ${stated}`);
      const wrong = printed.find((text) => text !== stated && !stated.startsWith(`${text}: `));
      if (wrong !== undefined) throw new Error(`the example prints ${wrong} instead of ${stated}`);
    }
  }
}
