// An HTTP/1.1 connection without a socket, so that the test decides where the reads end.
import { Buffer } from "node:buffer";
import { responseTo } from "../../../src/server/http/requests.ts";
import type { Handler } from "../../../src/server/http/connections/exchange.ts";
import { Http1Connection } from "../../../src/server/http/connections/http1.ts";
import { Scheduler } from "../../support/scheduler.ts";
import { requestTo } from "./messages.ts";

/** Returns the server's output without the Date headers. Each piece, in Latin-1, is one read. Then the input ends. */
export async function serveInMemory(pieces: readonly string[], handler: Handler): Promise<string> {
  // With a real clock, a pause would make a request late, and the end of the input would then cancel it.
  using _time = new Scheduler(1);
  const { link } = requestTo("http://localhost/").carrier;
  let output = "";
  async function* input() {
    // Like a socket's, the buffer is reused.
    const buffer = Buffer.alloc(pieces.reduce((most, { length }) => Math.max(most, length), 0));
    for (const piece of pieces) if (piece !== "") yield buffer.subarray(0, buffer.write(piece, "latin1"));
  }
  const write = (bytes: Uint8Array) => Promise.resolve(void (output += Buffer.from(bytes).toString("latin1")));
  const stream = { address: link.address, input: input(), write, close() {} };
  const answer: Handler = (exchange) => Promise.try(handler, exchange).catch(responseTo);
  // The listener closes the connection after any error. Only a bad request may cause one.
  await new Http1Connection(stream, link, answer).run().catch(responseTo);
  return output.replace(/^date: .*\r\n/gm, "");
}
