import { assertStringIncludes } from "@std/assert";
import { json } from "../../../src/server/http/responses.ts";
import { systemTest } from "../../permissions.ts";
import { hostname, listen } from "./port.ts";

systemTest("a short response sends its headers in lower case and in order", async () => {
  await using server = listen(() => json(200, 1, { etag: '"1"' }));
  const connection = await Deno.connect({ hostname, port: server.port });
  await connection.write(new TextEncoder().encode("GET / HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n"));
  assertStringIncludes(
    await new Response(connection.readable).text(),
    '200 OK\r\ncache-control: no-store\r\ncontent-type: application/json\r\netag: "1"\r\n',
  );
});
