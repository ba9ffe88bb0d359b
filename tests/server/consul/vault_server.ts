// A Vault server with the configuration of the guide, on free loopback ports.
import { freePorts } from "../../../src/cli/shared/local_cluster.ts";
import { sleep } from "../../support/until.ts";
import { guideConfiguration, Programs, until } from "./programs.ts";

const LIFETIME_MS = 900_000;
const REQUEST_MS = 60_000;
/**
 * A takeover needs up to 50 s. On a busy host, a stalled node can add a grace period to the session and the lock delay.
 */
const ROLE_MS = 180_000;
const ROLES: Readonly<Record<number, string>> = { 200: "active", 429: "standby", 501: "new", 503: "sealed" };

export interface Credentials {
  readonly key: string;
  readonly token: string;
}

export class VaultServer implements AsyncDisposable {
  readonly #ports = freePorts(2);
  readonly #programs = new Programs();
  #token = "";

  /** `storage` is the URL of the node that this server talks to. */
  constructor(storage: string, token: string) {
    const [api, cluster] = this.#ports;
    const addresses = {
      "127.0.0.1:8500": new URL(storage).host,
      "127.0.0.1:8200": `127.0.0.1:${api}`,
      "127.0.0.1:8201": `127.0.0.1:${cluster}`,
      VAULT_STORAGE_TOKEN: token,
    };
    this.#programs.write("vault.hcl", guideConfiguration("Vault", addresses));
    this.#programs.start(["sh", "-c", "exec vault server -config=vault.hcl >log 2>&1"], LIFETIME_MS);
  }

  async request(method: string, path: string, body?: object): Promise<{ status: number; text: string }> {
    const response = await fetch(`http://127.0.0.1:${this.#ports[0]}/v1/${path}`, {
      method,
      headers: { "x-vault-token": this.#token },
      redirect: "manual",
      signal: AbortSignal.timeout(REQUEST_MS),
      ...(body && { body: JSON.stringify(body) }),
    });
    return { status: response.status, text: await response.text() };
  }

  /**
   * Returns the JSON of a request that must succeed. Like Vault's own client, it retries a 500, which a busy host can
   * cause.
   */
  // deno-lint-ignore no-explicit-any
  async call(method: string, path: string, body?: object, retries = 2): Promise<any> {
    const { status, text } = await this.request(method, path, body);
    if (status === 500 && retries > 0) return await sleep(1000).then(() => this.call(method, path, body, retries - 1));
    if (status >= 300) throw this.#error(`Vault answered ${method} ${path} with ${status}: ${text}`);
    return JSON.parse(text || "null");
  }

  async role(): Promise<string | undefined> {
    return ROLES[(await this.request("GET", "sys/health")).status];
  }

  async becomes(role: string): Promise<void> {
    await until(`Vault is ${role}`, async () => await this.role() === role, ROLE_MS).catch(({ message }) => {
      throw this.#error(message);
    });
  }

  /** Initializes the storage, becomes active, and mounts KV version 2 at `secret/`. */
  async initialize(): Promise<Credentials> {
    await this.becomes("new");
    const { keys, root_token } = await this.call("PUT", "sys/init", { secret_shares: 1, secret_threshold: 1 });
    const credentials = { key: keys[0], token: root_token };
    await this.unseal(credentials);
    await this.becomes("active");
    await this.call("POST", "sys/mounts/secret", { type: "kv", options: { version: "2" } });
    await until("the mount is ready", () => this.call("GET", "secret/config"));
    return credentials;
  }

  async unseal({ key, token }: Credentials): Promise<void> {
    this.#token = token;
    await this.becomes("sealed");
    await this.call("PUT", "sys/unseal", { key });
  }

  kill(): Promise<void> {
    return this.#programs.kill();
  }

  #error(message: string): Error {
    return new Error(`${message}\nThe end of its log:\n${this.#programs.read("log").slice(-5000)}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#programs[Symbol.asyncDispose]();
  }
}
