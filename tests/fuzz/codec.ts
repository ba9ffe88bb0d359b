import { decodeEncryptedHeader } from "../../src/system/security/encrypted.ts";
import { Random } from "../../src/machine/define/random.ts";
import {
  type Decoded,
  decodeDatagram,
  encodePeerMessage,
  encodeRequests,
  encodeResponses,
} from "../../src/protocol/wire/datagram.ts";
import { exampleDatagrams, Mutator } from "./mutation.ts";

export interface CodecReport {
  readonly datagrams: number;
  /** How many datagrams decoded successfully. */
  readonly valid: number;
  readonly violations: readonly string[];
}

/** Checks that decoding never throws and that valid datagrams round-trip. Tests can pass a faulty `decode`. */
export function fuzzCodec(
  seed: number,
  count: number,
  decode: (text: string) => Decoded = decodeDatagram,
): CodecReport {
  const mutator = new Mutator(new Random(seed), exampleDatagrams());
  const violations: string[] = [];
  let valid = 0;
  for (let number = 0; number < count && violations.length < 10; number++) {
    const bytes = mutator.next();
    const text = new TextDecoder().decode(bytes);
    try {
      decodeEncryptedHeader(bytes);
      const decoded = decode(text);
      if (decoded.kind === "bad") continue;
      // Only the header of such a datagram is read, so there is nothing to encode again.
      if (decoded.kind === "other_protocol") continue;
      valid++;
      const again = encode(decoded).map((one) => decode(one));
      if (contentOf(again) !== contentOf([decoded])) violations.push(`${number}: does not round-trip: ${text}`);
    } catch (error) {
      violations.push(`${number}: ${error}: ${JSON.stringify(text.slice(0, 300))}`);
    }
  }
  return { datagrams: count, valid, violations };
}

function encode(decoded: Exclude<Decoded, { kind: "bad" | "other_protocol" }>): string[] {
  if (decoded.kind === "peer") return [encodePeerMessage(decoded.message, decoded)];
  return decoded.kind === "requests"
    ? encodeRequests(decoded.requests, decoded.cluster)
    : encodeResponses(decoded.responses, decoded.cluster);
}

/** Returns the datagrams' content in a form that ignores batching and key order. */
function contentOf(all: readonly Decoded[]): string {
  return JSON.stringify(
    all.flatMap((one): readonly unknown[] => {
      if (one.kind === "requests") return one.requests;
      if (one.kind === "responses") return one.responses;
      return [one];
    }),
    withSortedKeys,
  );
}

function withSortedKeys(_key: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1));
}
