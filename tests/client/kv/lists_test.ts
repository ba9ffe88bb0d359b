// Lists and prefix deletions, against scripted nodes.
import { type Ask, Lists } from "../../../src/client/kv/lists.ts";
import { deleteInBatches } from "../../../src/client/kv/prefix_deletion.ts";
import type { ClientResponse } from "../../../src/node/protocol/requests.ts";
import { assertEquals, assertMatch } from "../../assert.ts";

/** Returns lists whose requests get these responses. */
function scripted(...responses: object[]): Lists {
  const ask: Ask = (_request, _options, judge) => {
    return Promise.resolve(judge({ node: "A", requestId: "r", ...responses.shift() } as ClientResponse).value);
  };
  return new Lists(ask);
}

const listed = (keys: string, more?: object) => ({
  ...{ result: "listed", rows: [...keys].map((key) => [key, "", 1]), revision: 4096, nodeInstanceNumber: 2 },
  ...more,
});
const refused = (cause: string) => ({ result: "refused", cause, reason: "" });

async function summary(lists: Lists, options: object): Promise<string> {
  const found = await lists.list("", options);
  return found.outcome === "value"
    ? found.entries.map(({ key }) => key).join("") + (found.more ? "+" : "")
    : found.reason;
}

Deno.test("a list waits for a busy node, and fails as a whole if the cluster is replaced between pages", async () => {
  const page = (keys: string, more: boolean, clusterId = "one") => listed(keys, { more, clusterId });
  const lists = scripted(
    page("a", true),
    refused("busy"),
    page("b", false),
    page("a", true),
    page("b", false, "two"),
  );
  assertEquals(await summary(lists, { limit: 5 }), "ab");
  assertMatch(await summary(lists, { limit: 5 }), /recovered or re-created/);
});

Deno.test("a deletion that stops between batches is unknown, because some keys are gone", async () => {
  const outcomes = [{ outcome: "chosen" }, { outcome: "not_chosen", cause: "busy", reason: "busy" }];
  const kv = {
    delete: () => Promise.resolve({ outcome: "not_chosen", cause: "too_large" }),
    list: () => Promise.resolve({ outcome: "value", entries: [{ key: "a" }, { key: "b" }], more: true }),
    txn: () => Promise.resolve(outcomes.shift()),
  };
  assertMatch(JSON.stringify(await deleteInBatches(kv as never, "", {})), /"unknown".*after deleting 2 keys: busy/);
});

Deno.test("a deletion in batches adds up what the nodes have counted, or gives no count", async () => {
  const countOf = async (batch: object) => {
    const wholes = [{ outcome: "not_chosen", cause: "too_large" }, { outcome: "chosen", deletedCount: 5 }];
    const kv = {
      delete: () => Promise.resolve(wholes.shift()),
      list: () => Promise.resolve({ outcome: "value", entries: [{ key: "a" }, { key: "b" }], more: false }),
      txn: () => Promise.resolve({ outcome: "chosen", ...batch }),
    };
    return Object(await deleteInBatches(kv as never, "", {})).deletedCount;
  };
  assertEquals([await countOf({ deletedCount: 1 }), await countOf({})], [6, undefined]);
});
