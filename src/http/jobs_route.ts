// `GET /jobs`: the jobs and services in one page of keys. They have no index, so the client decides how far to search.
import { decode, electedToJson } from "../jobs/elected.ts";
import type { Route } from "./access/access.ts";
import { pageOf, withNextPage } from "./pages.ts";
import { allowOnly } from "./parameters.ts";
import { text } from "./responses.ts";
import { readFailureResponse, readKeys } from "./store.ts";

export const jobsRoute: Route = async (access, _, { searchParams: query }) => {
  allowOnly(query, "prefix", "limit", "cursor");
  const target = { key: query.get("prefix") ?? "", prefix: true };
  const found = await readKeys(access.read(target), {
    ...{ ...target, page: { limit: 1000, ...pageOf(query) }, viewId: "jobs" },
    render: ({ entries, more }) => {
      const jobs = entries.flatMap(({ key, text, flags = "", lease = "", revision }) => {
        const elected = decode({ key, value: text ?? "", flags, lease }, "claimed");
        return elected === null ? [] : [{ ...electedToJson(elected), revision }];
      });
      return { body: `${JSON.stringify(jobs)}\n`, last: more ? entries.at(-1)!.key : null };
    },
  });
  if (found.outcome !== "value") return readFailureResponse(found);
  const { body, last } = found.view;
  return withNextPage(text(200, body, { "content-type": "application/json" }), "/jobs", query, last);
};
