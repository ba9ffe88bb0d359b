// Just enough of PostgreSQL's wire protocol to write many times a second without starting psql each time.

/** Connects over a Unix socket, which network partitions do not affect. The server must trust local clients. */
export class Postgres implements Disposable {
  #connection: Deno.UnixConn | null = null;

  constructor(private readonly socketDirectory: string, private readonly port = 5432) {}

  /** Returns the first column of the first row, `""` if there is none, and `null` on any failure. */
  async query(sql: string): Promise<string | null> {
    try {
      if (this.#connection === null) {
        this.#connection = await Deno.connect({
          transport: "unix",
          path: `${this.socketDirectory}/.s.PGSQL.${this.port}`,
        });
        await this.#exchange("", "\0\x03\0\0user\0postgres\0\0");
      }
      return await this.#exchange("Q", `${sql}\0`);
    } catch {
      this[Symbol.dispose]();
      return null;
    }
  }

  /** Sends a message, and reads responses up to ReadyForQuery. */
  async #exchange(type: string, body: string): Promise<string | null> {
    const message = new TextEncoder().encode(`${type}\0\0\0\0${body}`);
    new DataView(message.buffer).setUint32(type.length, message.length - type.length);
    await this.#connection!.write(message);
    let result: string | null = "";
    while (true) {
      const header = await this.#read(5);
      const payload = await this.#read(new DataView(header.buffer).getUint32(1) - 4);
      const kind = String.fromCharCode(header[0]!);
      if (kind === "Z") return result;
      if (kind === "E") result = null;
      if (kind === "D") result = new TextDecoder().decode(payload.subarray(6));
    }
  }

  async #read(length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length);
    for (let at = 0; at < length;) {
      const count = await this.#connection!.read(bytes.subarray(at));
      if (count === null) throw new Error("the server closed the connection");
      at += count;
    }
    return bytes;
  }

  [Symbol.dispose](): void {
    this.#connection?.close();
    this.#connection = null;
  }
}
