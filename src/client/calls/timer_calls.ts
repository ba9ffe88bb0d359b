// Implements `connection.timers` with the built-in calls of a machine.
import type { CallOptions } from "../api/options.ts";
import type { ListedTimer, TimerCalls } from "./connection.ts";

type Call = (name: string, argument: object, options?: CallOptions) => Promise<unknown>;

export function timerCalls(run: Call, ask: Call): TimerCalls {
  return {
    async list(selection = {}, options) {
      const pages = await pagesOf<{ timers: ListedTimer[] }>(ask, ".timers", selection, options);
      return pages.flatMap((page) => page.timers);
    },
    async cancel(selection, options) {
      const pages = await pagesOf<{ cancelled: number }>(run, ".timers.cancel", keepUndefined(selection), options);
      return pages.reduce((sum, page) => sum + page.cancelled, 0);
    },
    async retry(selection, options) {
      type Page = Awaited<ReturnType<TimerCalls["retry"]>>;
      const pages = await pagesOf<Page>(run, ".timers.retry", keepUndefined(selection), options);
      const retried = pages.reduce((sum, page) => sum + page.retried, 0);
      return { retried, skipped: pages.flatMap((page) => page.skipped ?? []) };
    },
  };
}

/** JSON would drop a field that is `undefined`, which selects more timers than were meant. A node refuses `null`. */
function keepUndefined(selection: object = {}): object {
  return Object.fromEntries(Object.entries(selection).map(([field, value]) => [field, value ?? null]));
}

async function pagesOf<Page>(call: Call, name: string, selection: object, options?: CallOptions): Promise<Page[]> {
  const pages: (Page & { after?: string })[] = [];
  do {
    pages.push(await call(name, { ...selection, after: pages.at(-1)?.after }, options) as typeof pages[0]);
  } while (pages.at(-1)!.after !== undefined);
  return pages;
}
