import { decodeSealed } from "../../src/security/encrypted.ts";
import { Random } from "../../src/machine/random.ts";
import {
  type Decoded,
  decodeDatagram,
  encodePeerMessage,
  encodeRequests,
  encodeResponses,
} from "../../src/wire/datagram.ts";
import { Mutator, realTraffic } from "./mutation.ts";

/** What came of it. */
export interface CodecReport {
  /** How many datagrams were read. */
  readonly datagrams: number;
  /** How many of them meant something. */
  readonly understood: number;
  /** What is wrong, a sentence each. */
  readonly violations: readonly string[];
}

/**
 * Reads that many datagrams: none may throw, and what one means is written and read back as the same. `decode` is the codec's own,
 * unless a test plants another.
 */
export function fuzzCodec(
  seed: number,
  count: number,
  decode: (text: string) => Decoded = decodeDatagram,
): CodecReport {
  const mutator = new Mutator(new Random(seed), realTraffic());
  const violations: string[] = [];
  let understood = 0;
  for (let number = 0; number < count && violations.length < 10; number++) {
    const bytes = mutator.next();
    const text = new TextDecoder().decode(bytes);
    try {
      decodeSealed(bytes);
      const decoded = decode(text);
      if (decoded.kind === "bad") continue;
      understood++;
      const again = encode(decoded).map((one) => decode(one));
      if (contentOf(again) !== contentOf([decoded])) violations.push(`${number}: not read back as written: ${text}`);
    } catch (error) {
      violations.push(`${number}: ${error}: ${JSON.stringify(text.slice(0, 300))}`);
    }
  }
  return { datagrams: count, understood, violations };
}

function encode(decoded: Exclude<Decoded, { kind: "bad" }>): string[] {
  if (decoded.kind === "peer") return [encodePeerMessage(decoded.message, decoded)];
  return decoded.kind === "requests"
    ? encodeRequests(decoded.requests, decoded.cluster)
    : encodeResponses(decoded.responses, decoded.cluster);
}

/** What datagrams mean, in however many of them it is sent. The order of their keys means nothing. */
function contentOf(all: readonly Decoded[]): string {
  return JSON.stringify(all.flatMap((one): readonly unknown[] => {
    if (one.kind === "requests") return one.requests;
    return one.kind === "responses" ? one.responses : Object.entries(one).sort(([a], [b]) => a < b ? -1 : 1);
  }));
}
