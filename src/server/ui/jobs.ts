// The jobs and services under a prefix. They have no index, so only the first keys are searched unless the viewer asks.
import { type JobSummary, resultText, STATES } from "../../client/jobs/summary.ts";
import { button, type Child, h } from "./dom.ts";
import type { Api } from "./api.ts";
import { note, Panel, state, table, visible } from "./panel.ts";

const MAX_JOBS = 100;
/** How long a holder that states no TTL may go without a renewal. */
const SILENT_MS = 15_000;

type Job = JobSummary & { readonly revision: number };
/** `sinceMs` is when this revision was first read, and `readMs` when last. */
export type Observed = Job & { readonly sinceMs: number; readonly readMs: number };

/**
 * Updates a job's state from a new read. A key outlives a dead holder, so only a renewal between two recent reads means
 * "running".
 */
export function observe(old: Observed | undefined, job: Job, nowMs: number): Observed {
  const fresh = { ...job, sinceMs: nowMs, readMs: nowMs };
  if (job.state === "idle" || old === undefined) return fresh;
  if (job.revision === old.revision) {
    return { ...old, readMs: nowMs, ...(nowMs - old.sinceMs > (job.ttl_ms ?? SILENT_MS) && { state: "silent" }) };
  }
  // A new revision is a renewal only if the TTL is unchanged: the end of a key lease also changes the revision, but
  // removes the TTL.
  return job.ttl_ms === old.ttl_ms && nowMs - old.readMs < SILENT_MS ? { ...fresh, state: "running" } : fresh;
}

export class JobList {
  readonly panel: Panel = new Panel("jobs", h("h2", {}, "Jobs and services"));
  readonly #jobs: Map<string, Observed> = new Map();
  /** The progress of a search that the viewer has asked for. The cursor is `null` once it has ended. */
  #search: { readonly prefix: string; cursor: string | null } | null = null;

  constructor(readonly linkTo: (key: string) => Child) {}

  follow(api: Api, prefix: string): void {
    if (this.#search?.prefix !== prefix) this.#search = null;
    const read = async (prefix: string, limit: number, cursor: string | null = null) => {
      const { body, next } = await api.get<Job[]>("jobs", { prefix, limit, cursor });
      for (const job of body) this.#jobs.set(job.key, observe(this.#jobs.get(job.key), job, performance.now()));
      return next;
    };
    this.panel.repeat(api.signal, 3000, async () => {
      const startMs = performance.now();
      // Read up to four pages, because one large value can end a page early.
      let next = await read(prefix, 250);
      for (let pages = 1; pages < 4 && next !== null; pages++) next = await read(prefix, 250, next);
      for (const { key, readMs } of this.#jobsWithPrefix(prefix)) {
        if (readMs < startMs && next !== null) await read(key, 1);
        if (this.#jobs.get(key)!.readMs < startMs) this.#jobs.delete(key);
      }
      this.#show(prefix, next);
      for (const search = this.#search; search !== null && search.cursor !== null; this.#show(prefix, next)) {
        search.cursor = await read(prefix, 5000, search.cursor);
      }
    });
  }

  #jobsWithPrefix(prefix: string): Observed[] {
    const keys = [...this.#jobs.keys()].filter((key) => key.startsWith(prefix));
    return keys.sort().slice(0, MAX_JOBS).map((key) => this.#jobs.get(key)!);
  }

  #show(prefix: string, next: string | null): void {
    const rows = this.#jobsWithPrefix(prefix).map((job) => [
      this.linkTo(job.key),
      job.kind,
      visible(job.holder.slice(0, 200)),
      ["running", "silent"].includes(job.state) ? state(STATES[job.state], job.state === "running") : STATES[job.state],
      job.run ?? "-",
      job.result === "failed" ? state(resultText(job), false) : resultText(job),
    ]);
    const cursor = this.#search?.cursor ?? null;
    const start = () => {
      this.#search = { prefix, cursor: next };
      this.#show(prefix, next);
    };
    const reach = note(this.#search === null ? "Only the first keys were searched." : "All keys were searched once.");
    const offer = button("Search all keys", start, { "data-from": JSON.stringify([prefix, next]) });
    this.panel.show(
      prefix !== "" && note(`Among the keys that begin with ${visible(prefix)}`),
      table(["Key", "Kind", "Holder", "State", "Last run", "Result"], rows) || note("None found."),
      rows.length === MAX_JOBS && note(`Only ${MAX_JOBS} are shown. For others, enter a prefix above.`),
      cursor !== null
        ? note(`Searching at ${visible(cursor)}…`)
        : next !== null && h("div", { class: "row" }, reach, offer),
    );
  }
}
