// A PostgreSQL primary with two standbys, either of which completes a commit.
import { existsSync } from "node:fs";
import { delimiter, dirname } from "node:path";
import postgres, { type Sql } from "postgres";
import { freePorts } from "../../../src/cli/shared/local_cluster.ts";
import { until } from "../../support/until.ts";
import { HOST, outputOf, startServer, temporaryDirectory } from "./processes.ts";

/** PostgreSQL refuses to run as root. */
const NOBODY = 65534;
const DEBIAN = "/usr/lib/postgresql";

/** With `synchronous_commit = on`, a commit waits for a standby's sync. The data fits in the buffers. */
const SETTINGS = `
listen_addresses = '${HOST}'
unix_socket_directories = ''
max_connections = 120
fsync = on
synchronous_commit = on
synchronous_standby_names = 'ANY 1 (*)'
shared_buffers = 256MB
max_wal_size = 4GB
jit = off
`;

export interface PostgresCluster {
  readonly pids: number[];
  /** How another client reaches the primary. */
  readonly login: Readonly<{ host: string; port: number; user: string; database: string }>;
  /** Returns a pool of connections to the primary, which opens them on demand. */
  connect(size: number): Sql;
  settle(): Promise<unknown>;
}

/** Returns the directory of the server's programs. Debian keeps them off the PATH. */
export function findPostgres(): string | undefined {
  const versions = existsSync(DEBIAN) ? Array.from(Deno.readDirSync(DEBIAN), ({ name }) => Number(name)) : [];
  return [...Deno.env.get("PATH")!.split(delimiter), `${DEBIAN}/${Math.max(...versions)}/bin`]
    .find((bin) => ["postgres", "initdb", "pg_basebackup"].every((name) => existsSync(`${bin}/${name}`)));
}

export function requirePostgres(): string {
  const bin = findPostgres();
  if (bin !== undefined) return bin;
  throw new Error("PostgreSQL is not on the PATH: install postgresql, for example from conda-forge");
}

export async function startPostgresCluster(bin: string, stack: AsyncDisposableStack): Promise<PostgresCluster> {
  const cwd = temporaryDirectory(stack);
  Deno.chownSync(cwd, NOBODY, NOBODY);
  // Only root may enter the TMPDIR of a private network.
  Deno.chmodSync(dirname(cwd), Deno.statSync(dirname(cwd)).mode! | 0o001);
  const optionsWith = (line: string) => ({ args: line.split(" "), cwd, uid: NOBODY, gid: NOBODY, clearEnv: true });
  const [port, ...standbyPorts] = freePorts(3) as [number, ...number[]];
  // Each data directory is named after its server's port.
  const serve = (port: number) =>
    startServer(`${bin}/postgres`, optionsWith(`-D ${port} -p ${port}`), "SIGQUIT", stack);
  const login = { host: HOST, port, user: "bench", database: "postgres" };
  const connect = (max: number) => stack.adopt(postgres({ ...login, max }), (sql) => sql.end({ timeout: 0 }));

  outputOf(`${bin}/initdb`, optionsWith(`-D ${port} -U bench -A trust -E UTF8 --no-locale --no-sync`));
  Deno.writeTextFileSync(`${cwd}/${port}/postgresql.conf`, SETTINGS, { append: true });
  const pids = [serve(port)];
  const sql = connect(1);
  await until("PostgreSQL starts", () => sql`select 1`, { retryErrors: true, intervalMs: 100 });
  for (const standby of standbyPorts) {
    outputOf(`${bin}/pg_basebackup`, optionsWith(`-D ${standby} -h ${HOST} -p ${port} -U bench -R -c fast --no-sync`));
    pids.push(serve(standby));
  }
  // Otherwise the kernel would write the new files during a round.
  outputOf("sync", { args: ["--file-system", cwd] });
  const upToDate = () =>
    sql`select pid from pg_stat_replication where sync_state = 'quorum' and replay_lsn >= sent_lsn`;
  const settle = () => until("both standbys are up to date", upToDate, { holds: ({ length }) => length === 2 });
  await settle();
  return { pids, login, connect, settle };
}
