// A web server that makes one call for each request, and a client that costs little beside it.
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import type { Operations } from "../apps/database.ts";

const HOST = "127.0.0.1";

type Balance = Operations["balance"];

/** Returns the port. A failed call ends the process. */
export async function listen(balance: Balance): Promise<number> {
  const server = createServer({ keepAliveTimeout: 0 }, async ({ url }, response) => {
    const body = `${JSON.stringify(await balance(url!.slice(1)))}\n`;
    response.writeHead(200, { "content-type": "application/json", "content-length": body.length }).end(body);
  });
  await once(server.listen(0, HOST), "listening");
  return (server.address() as AddressInfo).port;
}

/** Each caller keeps a connection open. */
export function balanceAt(port: number): Balance {
  const idle: Balance[] = [];
  return async (name) => {
    const request = idle.pop() ?? openConnection(port);
    const balance = await request(name);
    idle.push(request);
    return balance;
  };
}

function openConnection(port: number): Balance {
  const socket = connect({ host: HOST, port, noDelay: true }).setEncoding("latin1");
  let response = "";
  let resolve: (balance: number) => void;
  socket.on("data", (text) => {
    // Only the body ends with a line feed that follows no carriage return.
    if (!(response += text).endsWith("\n") || response.endsWith("\r\n")) return;
    resolve(JSON.parse(response.slice(response.indexOf("\r\n\r\n"))));
    response = "";
  });
  return (name) => {
    socket.write(`GET /${name} HTTP/1.1\r\nhost: ${HOST}\r\n\r\n`);
    return new Promise((given) => resolve = given);
  };
}
