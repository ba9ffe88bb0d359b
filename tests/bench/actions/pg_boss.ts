// pg-boss with transactional workers, which commit the results of a batch together with its completion.
import { PgBoss } from "pg-boss";
import { range } from "../apps/data.ts";
import { startPostgresCluster } from "../apps/postgres_cluster.ts";
import { versionOf } from "../apps/processes.ts";
import { type Job, type Queue, WORKERS } from "./queue.ts";

const QUEUE = "send";
const RECORD = "insert into results select * from unnest($1::bigint[], $2::text[])";
/** A worker fetches again at once after a full batch, and otherwise after the shortest interval that is allowed. */
const POLLING = { burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 };

export async function startPgBoss(bin: string, stack: AsyncDisposableStack): Promise<Queue> {
  const { pids, login, connect, settle } = await startPostgresCluster(bin, stack);
  const sql = connect(1);
  await sql`create table results (id bigint primary key, receipt text)`;
  // The connections stay open during the other system's turn, so that no round pays for them.
  const options = { ...login, schedule: false, idleTimeoutMillis: 0 };
  const workers = range(0, WORKERS).map(() => new PgBoss(options));
  for (const worker of workers) {
    worker.on("error", console.error);
    await worker.start();
    stack.defer(() => worker.stop());
  }
  await workers[0]!.createQueue(QUEUE);
  return {
    heading: `pg-boss, PostgreSQL ${versionOf(`${bin}/postgres`)}`,
    pids: () => pids,
    settle,
    // pg-boss keeps completed jobs, and paxos does not. Those of earlier rounds must not slow it.
    async analyze() {
      await sql`delete from pgboss.job where state = 'completed'`;
      await sql`vacuum analyze`;
    },
    add: (jobs) => workers[0]!.insert(QUEUE, jobs.map((data) => ({ data }))),
    work: (handle, { concurrency, batches }, round) =>
      Promise.all(workers.map((worker) => {
        round.defer(() => worker.offWork(QUEUE, { wait: true }));
        const sizes = { localConcurrency: batches, batchSize: concurrency / batches };
        return worker.work(QUEUE, { ...POLLING, ...sizes, transactional: true }, async (batch, transaction) => {
          const jobs = batch.map(({ data }) => data as Job);
          await transaction.executeSql(RECORD, [jobs.map(({ order }) => order), jobs.map(handle)]);
        });
      })),
    countResults: async (from) => Number((await sql`select count(*) from results where id >= ${from}`)[0]!.count),
    isEmpty: async () => (await sql`select id from pgboss.job where state <> 'completed' limit 1`).length === 0,
  };
}
