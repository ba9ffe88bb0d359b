import { readArchive } from "../../src/backup/archive/database.ts";
import { Follower, type FollowOptions } from "../../src/backup/archive/follower.ts";
import { ArchiveWriter } from "../../src/backup/archive/writer.ts";
import type { PaxosClient } from "../../src/client/client.ts";
import { assert } from "../assert.ts";
import { until } from "../support/until.ts";

/** Runs a follower in this process until it is disposed. It closes the client, as the command does. */
export function follow(client: PaxosClient, path: string, options: Partial<FollowOptions> = {}) {
  const notes: string[] = [];
  const note = (text: string) => void notes.push(text);
  const stop = new AbortController();
  const finish = new AbortController();
  const writer = new ArchiveWriter(path, note);
  const defaults = { cluster: "test", prefix: "", finish: finish.signal, signal: stop.signal, note, onProgress() {} };
  const ended = new Follower(client, writer, { ...defaults, ...options }).run();
  const query = (sql: string) => readArchive(path, (database) => database.all<object>(sql).map(Object.values));
  return {
    ...{ notes, ended, query },
    /** Stops it as a signal does, and returns whether it has caught up. */
    finish(): Promise<boolean> {
      finish.abort();
      return ended;
    },
    /** Waits until the archive has every write so far, and returns the last revision. */
    async caughtUp(): Promise<number> {
      const head = await until("a read succeeds", () => client.kv.list(client.probeKey), {
        holds: ({ outcome }) => outcome === "value",
      });
      assert(head.outcome === "value");
      const isReached = () =>
        writer.period?.cluster_id === client.clusterId && writer.last?.period === writer.period?.id &&
        writer.last!.last_revision >= head.resumeRevision;
      await Promise.race([until("the archive catches up", isReached), ended]);
      return head.resumeRevision;
    },
    async [Symbol.asyncDispose](): Promise<void> {
      stop.abort();
      client.close();
      await ended.catch(() => {});
      writer[Symbol.dispose]();
    },
  };
}
