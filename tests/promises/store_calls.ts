// Makes command-line, datagram and HTTP calls to a three-node cluster, and returns the replies as plain data.
import { Checkout, CLUSTER, kill, NODES } from "./checkout.ts";
import { UdpProbe } from "./conversation.ts";

/** Nodes send the fields of the store only in response to request IDs that begin like this. */
const OPEN_ID = "+";

/** Text, or bytes that are not UTF-8. */
export type Content = string | { readonly base64: string };

/**
 * Lease IDs and revisions vary between runs. So a call may save a field of its JSON reply, which later calls use as
 * `$NAME` within a string, or as `"#NAME"` in place of a number.
 */
export type Call = (CommandCall | DatagramCall | HttpCall) & {
  readonly saves?: readonly [name: string, field: string];
};

interface CommandCall {
  readonly args: readonly string[];
  readonly input?: Content;
  /** Sends SIGTERM after this many lines of output, to a command that would run forever. */
  readonly stopsAfter?: number;
}

interface DatagramCall {
  readonly request: object;
}

interface HttpCall {
  readonly method: string;
  readonly path: string;
  readonly body?: Content;
}

export interface Reply {
  /** The exit code or HTTP status; 0 for a datagram. */
  readonly code: number;
  readonly content: Content;
  /** The HTTP headers that clients depend on. */
  readonly headers?: Readonly<Record<string, string>>;
}

export interface RecordedCall {
  readonly call: Call;
  readonly reply: Reply;
}

/** Makes the calls on a new cluster of the checkout at `path`. */
export async function callNewCluster(path: string, calls: readonly Call[]): Promise<RecordedCall[]> {
  await using cleanUp = new AsyncDisposableStack();
  const directory = cleanUp.adopt(await Deno.makeTempDir(), (made) => Deno.remove(made, { recursive: true }));
  const checkout = new Checkout(path, directory);
  const { configuration } = checkout;
  await Deno.writeTextFile(`${directory}/paxos.json`, JSON.stringify(configuration));
  // The steps after the first `secret add` need a configuration that names the new file.
  const withSecret = { ...configuration, secretFile: "paxos.secret" };
  await Deno.writeTextFile(`${directory}/with_secret.json`, JSON.stringify(withSecret));
  cleanUp.use(checkout.serve(NODES, "state"));
  await checkout.awaitStore();
  return await makeCalls(checkout, calls);
}

export async function makeCalls(checkout: Checkout, calls: readonly Call[]): Promise<RecordedCall[]> {
  const saved = new Map<string, unknown>();
  const recorded: RecordedCall[] = [];
  for (const call of calls) {
    const given: Call = JSON.parse(
      JSON.stringify(call).replace(/\$([A-Z]+)|"#([A-Z]+)"/g, (_, text, number) => String(saved.get(text ?? number))),
    );
    const reply = "args" in given
      ? await runCommand(checkout, given)
      : "request" in given
      ? await sendDatagram(checkout, given, `${OPEN_ID}${recorded.length}`)
      : await sendHttp(checkout, given);
    if (call.saves !== undefined && typeof reply.content === "string") {
      const [name, field] = call.saves;
      saved.set(name, new RegExp(`"${field}":"?([\\w-]+)`).exec(reply.content)?.[1]);
    }
    recorded.push({ call, reply });
  }
  return recorded;
}

async function runCommand(checkout: Checkout, { args, input = "", stopsAfter }: CommandCall): Promise<Reply> {
  const child = checkout.spawn(args, "piped");
  await ReadableStream.from([bytesOf(input)]).pipeTo(child.stdin);
  const printed: number[] = [];
  for await (const chunk of child.stdout) {
    for (const byte of chunk) printed.push(byte);
    if (printed.filter((byte) => byte === 0x0a).length >= (stopsAfter ?? Infinity)) kill(child, "SIGTERM");
  }
  return { code: (await child.status).code, content: contentOf(Uint8Array.from(printed)) };
}

async function sendDatagram({ nodes }: Checkout, { request }: DatagramCall, requestId: string): Promise<Reply> {
  using probe = new UdpProbe(nodes.A!.port);
  const sent = JSON.stringify({ cluster: CLUSTER, requests: [{ ...request, requestId }] });
  return { code: 0, content: await askPastGaps(probe, sent) };
}

/**
 * A watch's answer ends before an instance that the node missed during bootstrap. Like a client, this asks again from
 * there.
 */
export async function askPastGaps(probe: UdpProbe, sent: string): Promise<string> {
  const answer = await probe.ask(sent);
  const { updates, from, next } = JSON.parse(answer).responses?.[0] ?? {};
  const again = updates?.length === 0 && next > from ? sent.replace(/(?<="from":)\d+/, next) : sent;
  return again === sent ? answer : await askPastGaps(probe, again);
}

async function sendHttp({ url }: Checkout, { method, path, body }: HttpCall): Promise<Reply> {
  const signal = AbortSignal.timeout(20_000);
  const response = await fetch(url + path, { method, signal, ...(body !== undefined && { body: bytesOf(body) }) });
  const headers = [...response.headers].filter(([name]) => /^(content-type|etag|allow|x-consul-.*)$/.test(name));
  return { code: response.status, headers: Object.fromEntries(headers), content: contentOf(await response.bytes()) };
}

function bytesOf(content: Content): Uint8Array<ArrayBuffer> {
  return typeof content === "string" ? new TextEncoder().encode(content) : Uint8Array.fromBase64(content.base64);
}

function contentOf(bytes: Uint8Array): Content {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return { base64: bytes.toBase64() };
  }
}
