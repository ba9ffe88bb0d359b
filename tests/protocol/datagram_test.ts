import {
  decodeDatagram,
  encodePeerMessage,
  encodeRequests,
  encodeResponses,
  MAX_PACKED_UNITS,
} from "../../src/protocol/wire/datagram.ts";
import { PROTOCOL_VERSION } from "../../src/store/protocol_version.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { MESSAGES, REQUESTS, RESPONSES, UNNUMBERED_DATAGRAMS } from "./samples.ts";

const SENDER = { cluster: "test", from: "A", leaseWindowMs: 2000 };

/** A datagram of every kind. */
const TEXTS = [
  ...Object.values(MESSAGES).map((message) => encodePeerMessage(message, SENDER)),
  ...Object.values(REQUESTS).flatMap((request) => encodeRequests([request], "test")),
  ...Object.values(RESPONSES).flatMap((response) => encodeResponses([response], "test")),
];

/** Returns the decoding error, or an empty string for a valid datagram. */
function decodeError(text: string): string {
  const decoded = decodeDatagram(text);
  return decoded.kind === "bad" ? decoded.reason : "";
}

Deno.test("every message, request and response round-trips through the codec", () => {
  for (const message of Object.values(MESSAGES)) {
    assertEquals(decodeDatagram(encodePeerMessage(message, SENDER)), { kind: "peer", ...SENDER, message });
  }
  const requests = Object.values(REQUESTS);
  assertEquals(encodeRequests(requests, "test").map(decodeDatagram), [{ kind: "requests", cluster: "test", requests }]);
  const responses = Object.values(RESPONSES);
  assertEquals(encodeResponses(responses, "test").map(decodeDatagram), [
    { kind: "responses", cluster: "test", responses },
  ]);
});

Deno.test("a peer datagram has the cluster, the sender, the protocol, the lease duration and the message", () => {
  const message = MESSAGES.accepted;
  const envelope = { cluster: "test", from: "A", protocol: PROTOCOL_VERSION, leaseMs: 2000, message };
  assertEquals(encodePeerMessage(message, SENDER), JSON.stringify(envelope));
  for (const field of ["cluster", "from", "leaseMs"]) {
    assertEquals(decodeError(JSON.stringify({ ...envelope, [field]: undefined })), `the datagram.${field} is missing`);
  }
});

Deno.test("a peer datagram of another protocol yields only its sender and number, whatever its message", () => {
  const header = { cluster: "test", from: "A" };
  for (const protocol of [PROTOCOL_VERSION - 1, PROTOCOL_VERSION + 1]) {
    for (const message of [MESSAGES.accept, { type: "unknown" }, null]) {
      const text = JSON.stringify({ ...header, protocol, leaseMs: 0, message });
      assertEquals(decodeDatagram(text), { kind: "other_protocol", ...header, protocol });
    }
  }
  for (const protocol of [0, null, String(PROTOCOL_VERSION)]) {
    const text = JSON.stringify({ ...header, protocol, leaseMs: 0, message: MESSAGES.accept });
    assertStringIncludes(decodeError(text), "the datagram.protocol must be a whole number");
  }
});

Deno.test("a peer datagram without a protocol number is of another protocol, even if its message is valid", () => {
  for (const text of UNNUMBERED_DATAGRAMS) {
    assertEquals(decodeDatagram(text), { kind: "other_protocol", cluster: "example", from: "B", protocol: null });
  }
});

Deno.test("requests are batched in order up to the size limit, and an oversized one is sent alone", () => {
  const lengths = [10, 10, MAX_PACKED_UNITS - 10, 2 * MAX_PACKED_UNITS, 10];
  const requests = lengths.map((length, i) => ({
    ...REQUESTS.propose,
    requestId: `r${i}`,
    update: { value: "x".repeat(length), session: [0, "s", i] },
  } as const));
  const packed = encodeRequests(requests, "test").map((text) => {
    const decoded = decodeDatagram(text);
    return decoded.kind === "requests" ? decoded.requests.map(({ requestId }) => requestId) : [];
  });
  assertEquals(packed, [["r0", "r1"], ["r2"], ["r3"], ["r4"]]);
});

Deno.test("a malformed datagram is rejected with the path of the invalid field", () => {
  const accept = encodePeerMessage(MESSAGES.accept, SENDER);
  const [propose] = encodeRequests([REQUESTS.propose], "test") as [string];
  const cases: readonly [text: string, part: string, replacement: string, reason: string][] = [
    [accept, '"instanceNumber":7', '"instanceNumber":-1', "the datagram.message.instanceNumber must be a whole number"],
    [accept, '"instanceNumber":7,', "", "the datagram.message.instanceNumber is missing"],
    [accept, '"type":"accept"', '"type":"toString"', 'the datagram.message.type must be one of "prepare"'],
    [accept, '"number":5', '"number":5.5', "the datagram.message.proposalId.number must be a whole number"],
    [accept, '"kind":"remove"', '"kind":"remote"', 'the datagram.message.value.members[1].kind must be one of "admit"'],
    [accept, '[3,"s",9]', '[3,"s"]', "the datagram.message.value.operations[1].session must be a list of 3"],
    [
      accept,
      '"value":\t{',
      '"value":\t{"now":"x",',
      "the datagram.message.value.now must be a whole",
    ],
    [propose, '"timeoutMs":5000', '"timeoutMs":1e99', "the datagram.requests[0].timeoutMs must be a whole number"],
    [propose, '"key":"k"', '"kez":"k"', "the datagram.requests[0].update.kez is unknown"],
    [propose, '"key":"k"', '"key":null', "the datagram.requests[0].update.key must be a text of 0 to 1024 characters"],
  ];
  for (const [text, part, replacement, reason] of cases) {
    assert(text.includes(part), part);
    assertStringIncludes(decodeError(text.replace(part, replacement)), reason);
  }
});

/** Adds a key to every object in the data. */
function withUnknownKeys(data: unknown): unknown {
  if (typeof data !== "object" || data === null) return data;
  if (Array.isArray(data)) return data.map(withUnknownKeys);
  return {
    ...Object.fromEntries(Object.entries(data).map(([key, value]) => [key, withUnknownKeys(value)])),
    kind2: [1],
  };
}

Deno.test("unknown keys are tolerated at every depth of peer messages and responses", () => {
  for (const message of Object.values(MESSAGES)) {
    const envelope = JSON.parse(encodePeerMessage({ type: "probe" }, SENDER));
    const text = JSON.stringify({ ...envelope, kind: "requests", message: withUnknownKeys(message) });
    const decoded = decodeDatagram(text);
    assert(decoded.kind === "peer", decoded.kind === "bad" ? decoded.reason : text);
    // Only replicated data keeps its unknown keys.
    const { value: _, acceptedValue: _v, snapshot: _s, lease: _l, slice: _p, ...rest } = {
      ...decoded.message,
    } as Record<
      string,
      unknown
    >;
    assert(!JSON.stringify(rest).includes("kind2"), JSON.stringify(rest));
    if (decoded.message.type === "accept") assertEquals(decoded.message.value, withUnknownKeys(MESSAGES.accept.value));
  }
  for (const response of Object.values(RESPONSES)) {
    const decoded = decodeDatagram(JSON.stringify(withUnknownKeys({ cluster: "test", responses: [response] })));
    assertEquals(decoded, { kind: "responses", cluster: "test", responses: [response] });
  }
});

Deno.test("decoding a single malformed request preserves its ID for the refusal", () => {
  const [text] = encodeRequests([REQUESTS.get], "test") as [string];
  const decoded = decodeDatagram(text.replace('"local":true', '"local":1'));
  assertEquals(decoded, {
    kind: "bad",
    reason: "the datagram.requests[0].local must be a boolean",
    cluster: "test",
    requestId: "r1",
  });
});

Deno.test("the decoder rejects truncated or deeply nested datagrams, and never throws on mutated ones", () => {
  for (const text of TEXTS) {
    for (let length = 0; length < text.length; length++) assert(decodeError(text.slice(0, length)) !== "");
  }
  for (
    const text of [
      "null",
      "5",
      "[]",
      "{}",
      "[".repeat(60_000),
      `{"message":${'{"a":'.repeat(9000)}1${"}".repeat(9001)}`,
    ]
  ) {
    assert(decodeError(text) !== "", text.slice(0, 20));
  }
  // Replace each field with a value taken from another datagram.
  const values = TEXTS.flatMap((text) =>
    [...text.matchAll(/:("[^"]*"|[\d.]+|null|\[\]|\{\})/g)].map(([, value]) => value!)
  );
  for (const [i, text] of TEXTS.entries()) {
    for (const [j, { index, 0: part }] of [...text.matchAll(/:("[^"]*"|[\d.]+|null)/g)].entries()) {
      const value = values[(31 * i + 17 * j) % values.length]!;
      decodeDatagram(`${text.slice(0, index)}:${value}${text.slice(index + part.length)}`);
    }
  }
});
