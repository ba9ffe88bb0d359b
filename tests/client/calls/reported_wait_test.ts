// A call of several requests reports its whole timeout, and not what was left for the last of them.
import type { PaxosClient } from "../../../src/client/client.ts";
import { HolderWrites } from "../../../src/client/leases/holder_writes.ts";
import type { ClientRequest, ClientResult } from "../../../src/protocol/requests.ts";
import { assertStringIncludes } from "../../assert.ts";
import { RESPONSES } from "../../protocol/samples.ts";
import { value, VirtualNetwork, withSessions } from "../virtual.ts";

type Answers = Partial<Record<ClientRequest["operation"], ClientResult>>;

const TIMED = { timeoutMs: 2000 };
const UNAVAILABLE = { cause: "busy", code: "unavailable" } as const;
const STATUS = RESPONSES.status;

/** The node gives these answers after 200 ms, and only during the first second. */
const CALLS: Record<string, [Answers, (client: PaxosClient) => Promise<object>]> = {
  "a write that waits for a deploy": [
    { propose: { result: "proposed", outcome: "not_chosen", instanceNumber: 1, text: "", ...UNAVAILABLE } },
    (client) => client.propose("x", TIMED),
  ],
  "a read that waits for a deploy": [
    { get: { result: "refused", reason: "", ...UNAVAILABLE } },
    (client) => client.get(TIMED),
  ],
  "the write of an update": [{ get: value("x") }, (client) => client.update(() => "y", TIMED)],
  "the second read of an update": [
    {
      get: value("x"),
      propose: { result: "proposed", outcome: "not_chosen", instanceNumber: 1, text: "", cause: "condition" },
    },
    (client) => client.update(() => "y", TIMED),
  ],
  "the first write to the store": [{ status: STATUS }, (client) => client.kv.put("k", "x", TIMED)],
  "a list at a busy node": [
    { status: STATUS, list: { result: "refused", reason: "", cause: "busy" } },
    (client) => client.kv.list("", TIMED),
  ],
  "the second read of a contender": [
    { status: STATUS, get: value("x") },
    (client) => new HolderWrites(client).get(TIMED),
  ],
};

for (const [name, [answers, call]] of Object.entries(CALLS)) {
  Deno.test(`${name} reports the timeout of the whole call`, async () => {
    const script = withSessions(({ operation }) => answers[operation] ?? null);
    using network: VirtualNetwork = new VirtualNetwork({
      A: (request) => network.nowMs < 800 ? script(request) : null,
    });
    network.answerMs = 200;
    using client = await network.client();
    assertStringIncludes(Object(await network.run(call(client))).reason, "no answer from A in 2 s");
  });
}
