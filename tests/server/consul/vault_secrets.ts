// Writes nested secrets to Vault's KV version 2, and checks them against what Vault has acknowledged.
import { assert, assertEquals } from "../../assert.ts";
import { all } from "./programs.ts";
import type { VaultServer } from "./vault_server.ts";

const CLIENTS = 64;
/** Every tenth secret gets three versions. */
const versionsOf = (secret: number): number => secret % 10 === 0 ? 3 : 1;

/** Three to five segments. Vault encrypts each, which makes keys of up to 450 characters. */
function pathOf(secret: number): string {
  const folders = [`team-${secret % 7}`, `service-${secret % 11}`, "production", `region-${secret % 2}`];
  return [...folders.slice(0, 2 + secret % 3), `secret-${secret}`].join("/");
}

async function forEach<T>(items: Iterable<T>, task: (item: T) => Promise<void>): Promise<void> {
  const queue = [...items].values();
  await all(Array.from({ length: CLIENTS }, async () => {
    for (const item of queue) await task(item);
  }));
}

export class Secrets {
  /** The passwords of each secret, by acknowledged version. */
  readonly #written: Map<number, string>[];

  constructor(count: number) {
    this.#written = Array.from({ length: count }, () => new Map());
  }

  /** The fraction of the secrets that have an acknowledged version. */
  get progress(): number {
    return this.#written.filter(({ size }) => size > 0).length / this.#written.length;
  }

  /** Writes the missing versions, until `fraction` of the secrets are complete. Rejects if a write fails. */
  write(vault: VaultServer, fraction = 1): Promise<void> {
    return forEach(this.#written.entries().take(fraction * this.#written.length), async ([secret, versions]) => {
      while (versions.size < versionsOf(secret)) {
        const password = crypto.randomUUID();
        const { data: { version } } = await vault.call("POST", `secret/data/${pathOf(secret)}`, { data: { password } });
        assert(!versions.has(version), `version ${version} of ${pathOf(secret)} was acknowledged twice`);
        versions.set(version, password);
      }
    });
  }

  /** Reads every acknowledged version, and lists every folder. All secrets must have been written. */
  async verify(vault: VaultServer): Promise<void> {
    const folders = new Map<string, Set<string>>();
    await forEach(this.#written.entries(), async ([secret, versions]) => {
      const path = pathOf(secret);
      assertEquals(versions.size, versionsOf(secret), path);
      const latest = Math.max(...versions.keys());
      for (const [version, password] of versions) {
        const { data } = await vault.call("GET", `secret/data/${path}${version < latest ? `?version=${version}` : ""}`);
        assertEquals([data.metadata.version, data.data], [version, { password }], path);
      }
      for (const { 0: name, index } of path.matchAll(/[^/]+\/?/g)) {
        const folder = path.slice(0, index);
        folders.set(folder, (folders.get(folder) ?? new Set<string>()).add(name));
      }
    });
    await forEach(folders, async ([folder, names]) => {
      const { data } = await vault.call("GET", `secret/metadata/${folder}?list=true`);
      assertEquals(data.keys.sort(), [...names].sort(), `the list of /${folder}`);
    });
  }
}
