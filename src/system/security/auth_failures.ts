// How a node reports an authentication failure over TCP, and how a client interprets it. The report is itself
// unauthenticated, so it is only a diagnostic: it never decides an outcome or changes how a client protects its
// messages.
import type { ClientResponse, ReplyCode } from "../../protocol/requests.ts";
import { decodeDatagram } from "../../protocol/wire/datagram.ts";
import type { Refusal, Refused } from "./message_security.ts";

type RefusedResponse = Extract<ClientResponse, { result: "refused" }>;

/** Why a node does not answer this client. */
export interface AuthFailure {
  /** `other_configuration` means that a different node is listening at the address. */
  readonly kind: "wrong_secret" | "other_configuration";
  /** A description, without a full stop. */
  readonly text: string;
}

const CODES: Partial<Record<Refusal, ReplyCode>> = { "an old secret": "old_secret", "another secret": "other_secret" };

/** The reason omits the node's own fingerprint, which would allow offline guessing. */
export function authRefusal(node: string, { refused, fingerprint }: Refused): { reason: string; code: ReplyCode } {
  const theirs = fingerprint === null ? refused : `${refused}, ${fingerprint}`;
  const next = refused === "only a signature" ? "encrypt it" : "copy the secret file of the node";
  const reason = `node ${node} has a secret, and this message has ${theirs}: ${next}`;
  return { reason, code: CODES[refused] ?? "unauthenticated" };
}

/** Longer lines are regular responses and are not parsed a second time. */
const MAX_REFUSAL_BYTES = 1000;
const NO_REQUEST = '"requestId":""';

/** Returns the refusal in a plaintext line with an empty request ID; otherwise `null`. */
export function parsePlaintextRefusal(line: Uint8Array): RefusedResponse | null {
  const text = line.length > MAX_REFUSAL_BYTES ? "" : new TextDecoder().decode(line);
  if (!text.includes(NO_REQUEST)) return null;
  // The decoder rejects an empty request ID.
  const decoded = decodeDatagram(text.replace(NO_REQUEST, '"requestId":"none"'));
  const [response] = decoded.kind === "responses" ? decoded.responses : [];
  return response?.result === "refused" ? response : null;
}

/** Interprets a refusal from the address of node `asked`. `own` is the fingerprint of the client's secret, if any. */
export function parseAuthFailure(response: RefusedResponse, asked: string, own: string | null): AuthFailure | null {
  const { node } = response;
  if (node !== asked) return { kind: "other_configuration", text: `node ${node} is at the address of node ${asked}` };
  const wrong = (text: string): AuthFailure => ({ kind: "wrong_secret", text: `node ${node} ${text}` });
  const { code } = response;
  if (code !== "old_secret" && code !== "other_secret" && code !== "unauthenticated") {
    return own === null ? null : wrong("runs without a secret, and this configuration has one");
  }
  if (own === null) return wrong("has a secret, and this configuration has none");
  if (code === "old_secret") return wrong(`has given up the secret of this configuration, ${own}`);
  return code === "other_secret" ? wrong(`does not have the secret of this configuration, ${own}`) : null;
}
