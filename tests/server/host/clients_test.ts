import { diagnostic } from "../../../src/protocol/diagnostic.ts";
import { Clients } from "../../../src/server/host/clients.ts";
import { assertEquals } from "../../assert.ts";

Deno.test("an oversized status response first drops its advice, and only then asks the client to use TCP", () => {
  const troubles = [diagnostic("stalled", "A", "what", "x".repeat(1000))];
  const sentWithin = (maxBytes: number) => {
    const sent: unknown[] = [];
    const send = (_to: unknown, bytes: Uint8Array, tooLarge?: () => void) => {
      if (bytes.length > maxBytes) return tooLarge?.();
      const [response] = JSON.parse(new TextDecoder().decode(bytes)).responses;
      sent.push(response.cause ?? Object.keys(response.troubles[0]).join());
    };
    const clients = new Clients(
      { send, options: { security: null } } as never,
      "test",
      { showsMessages: false } as never,
    );
    clients.respond("127.0.0.1:1", { result: "status", requestId: "+1", node: "A", troubles } as never);
    clients.flush();
    return sent;
  };
  assertEquals([2500, 1500, 500].map(sentWithin), [["kind,code,about,text,next"], ["kind,code,about,text"], [
    "use_tcp",
  ]]);
});
