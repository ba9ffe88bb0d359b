import type { PeerMessage } from "../../src/protocol/messages.ts";
import { decodeDatagram, encodePeerMessage, entryJson } from "../../src/protocol/wire/datagram.ts";
import { assert, assertEquals } from "../assert.ts";
import { MESSAGES } from "./samples.ts";

const SENDER = { cluster: "test", from: "A", leaseWindowMs: 0 };
const ACCEPTS = Object.values<PeerMessage>(MESSAGES).filter((message) => message.type === "accept");

/** Returns the datagram of an accept whose entry has this text. */
function acceptWith(json: string): string {
  return `${encodePeerMessage(ACCEPTS[0]!, SENDER).split("\t")[0]}\t${json}}}`;
}

/** Returns the entry that a node would apply, and the text that it would save; `null` if it drops the datagram. */
function receive(datagram: string): { entry: unknown; json: string } | null {
  const decoded = decodeDatagram(datagram);
  if (decoded.kind !== "peer" || decoded.message.type !== "accept") return null;
  return { entry: decoded.message.value, json: entryJson(decoded.message.value) };
}

Deno.test("an accept is plain JSON, and its receiver keeps the text of the entry", () => {
  for (const accept of ACCEPTS) assertEquals(JSON.parse(encodePeerMessage(accept, SENDER)).message, accept);
  assertEquals(receive(acceptWith('{ "now": 5 }')), { entry: { now: 5 }, json: '{ "now": 5 }' });
});

Deno.test("the kept text matches the validated entry, wherever that has an unknown field", () => {
  for (const { value } of ACCEPTS) {
    const json = JSON.stringify(value);
    for (const { index } of json.matchAll(/\{"/g)) {
      const received = receive(acceptWith(`${json.slice(0, index)}{"unknown":1,${json.slice(index + 1)}`));
      if (received !== null) assertEquals(JSON.parse(received.json), received.entry);
    }
  }
});

Deno.test("a text that a state file could not hold, or that is more than an entry, is not kept", () => {
  for (const json of ['{\n"now":5}', '{"clusterId":"\ud800"}', '{"now":4},"value":{"now":5}']) {
    const datagram = acceptWith(json);
    const entry = JSON.parse(datagram).message.value;
    assertEquals(receive(datagram), { entry, json: JSON.stringify(entry) });
  }
  assertEquals(receive(acceptWith('{"now":5')), null);
});

Deno.test("tabs in another datagram are ordinary whitespace", () => {
  for (const message of Object.values<PeerMessage>(MESSAGES)) {
    const envelope = JSON.parse(encodePeerMessage({ type: "probe" }, SENDER));
    const decoded = decodeDatagram(JSON.stringify({ ...envelope, message }, null, "\t"));
    assert(decoded.kind === "peer");
    assertEquals(decoded.message, message);
  }
});
