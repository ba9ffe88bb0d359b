import { assertStringIncludes } from "@std/assert";
import { json } from "../../src/http/responses.ts";
import { serve } from "../../src/http/serve.ts";
import { systemTest } from "../permissions.ts";

systemTest("a short response sends its headers in lower case and in order", async () => {
  await using server = serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, () => json(200, 1, { etag: '"1"' }));
  const connection = await Deno.connect({ hostname: "127.0.0.1", port: server.addr.port });
  await connection.write(new TextEncoder().encode("GET / HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n"));
  assertStringIncludes(
    await new Response(connection.readable).text(),
    '200 OK\r\ncache-control: no-store\r\ncontent-type: application/json\r\netag: "1"\r\n',
  );
});
