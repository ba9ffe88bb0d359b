import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import type { PaxosClient } from "../../src/client/client.ts";
import { Authority } from "../support/certificates.ts";
import { HttpConnection } from "./http_connection.ts";
import type Journal from "./journal.ts";

/** A key that neither token may read or write. */
const FORBIDDEN_KEY = "forbidden";
const JOURNAL_RIGHTS = ["_machine/commands/append/", "_machine/.actions/deliver/", "_machine/commands/delivered/"];
const TIMEOUT_MS = 30_000;

/**
 * HTTPS with two named tokens: "app" may write one key, append to the journal and run its actions, and "reader" may
 * only read that key.
 */
export class TokenAccess {
  readonly #authority = new Authority();
  readonly #ports: ReadonlyMap<string, number>;
  readonly #tokens = { app: "", reader: "" };

  constructor(readonly directory: string, names: readonly string[]) {
    const ports = freePorts(names.length);
    this.#ports = new Map(names.map((name, index) => [name, ports[index]!]));
  }

  /** Writes the certificate, and adds the tokens with the program that Deno runs for `program`. */
  async writeFiles(program: readonly string[], key: string): Promise<void> {
    for (const [file, text] of Object.entries({ ...this.#authority.issue(), ca: this.#authority.cert })) {
      await Deno.writeTextFile(`${this.directory}/${file}`, text, { mode: 0o600 });
    }
    const rights = { app: [key, ...JOURNAL_RIGHTS].flatMap((prefix) => ["--write", prefix]), reader: ["--read", key] };
    for (const name of ["app", "reader"] as const) {
      const args = [...program, "token", "add", name, ...rights[name], "--file", `${this.directory}/tokens`];
      const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
      if (!success) throw new Error(`token add failed: ${new TextDecoder().decode(stderr)}`);
      this.#tokens[name] = new TextDecoder().decode(stdout).trim();
    }
  }

  serveArgs(node: string): string[] {
    const files = ["tokens", "cert", "key"].map((file) => `--http-${file}=${this.directory}/${file}`);
    return [`--http=${this.#ports.get(node)}`, ...files];
  }

  /** Opens a client of any release. It connects to all nodes, or only to the given one. */
  open(library: typeof PaxosClient, name: "app" | "reader", node?: string): Promise<PaxosClient> {
    const ports = node === undefined ? [...this.#ports.values()] : [this.#ports.get(node)];
    const urls = ports.map((port) => `https://127.0.0.1:${port}`);
    return library.open({ urls, token: this.#tokens[name], caFile: `${this.directory}/ca` });
  }

  /** Sends a node requests outside the tokens' rights, with each library and without one. Returns the violations. */
  async checkRefusals(
    node: string,
    libraries: readonly (typeof PaxosClient)[],
    hasJournal: boolean,
  ): Promise<string[]> {
    const violations: string[] = [];
    const options = { timeoutMs: TIMEOUT_MS };
    for (const library of libraries) {
      using app = await this.open(library, "app", node);
      using reader = await this.open(library, "reader", node);
      const results = {
        write: await app.kv.put(FORBIDDEN_KEY, "x", options),
        read: await app.kv.get(FORBIDDEN_KEY, options),
        ...(hasJournal && { command: await reader.machine<typeof Journal>(options).do("append", "forbidden") }),
      };
      for (const [request, result] of Object.entries(results)) {
        if ("denied" in result && result.denied) continue;
        violations.push(`node ${node} answered a forbidden ${request} with ${JSON.stringify(result)}`);
      }
    }
    const connection = new HttpConnection(this.#ports.get(node)!, this.#authority.cert);
    for (const [token, expected] of [[this.#tokens.app, 403], ["unknown", 401]] as const) {
      const headers = { authorization: `Bearer ${token}` };
      const { status } = await connection.ask({ method: "PUT", path: `/values/${FORBIDDEN_KEY}`, headers }, TIMEOUT_MS);
      if (status !== expected) violations.push(`node ${node} answered a PUT with ${status} instead of ${expected}`);
    }
    connection.close();
    return violations;
  }
}
