// Prints how many bytes of heap an embedded node's HTTP server holds for each piece of a stream that is still open.
import { getHeapStatistics } from "node:v8";
import { listenForReads } from "../../../src/server/http/connections/read_only_server.ts";
import { HttpResponse } from "../../../src/server/http/responses.ts";

const PIECES = 10_000;
const heapBytes = (): number => (Object(globalThis).gc(), getHeapStatistics().used_heap_size);
const heaps: number[] = [];
let sent = 0;
const body = new ReadableStream<Uint8Array>({
  pull(stream): void {
    if (++sent % PIECES === 0) heaps.push(heapBytes());
    if (heaps.length === 2) stream.close();
    else stream.enqueue(new Uint8Array(1));
  },
});
const server = await listenForReads({ host: "127.0.0.1", port: 0 }, undefined, () => new HttpResponse(200, body, {}));
for await (const _ of (await fetch(`http://127.0.0.1:${server.port}/`)).body!);
await server.close();
console.log(String((heaps[1]! - heaps[0]!) / PIECES));
