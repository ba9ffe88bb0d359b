import { ConfigurationError } from "../../platform/errors.ts";
import { serve } from "./deno_serve.ts";
import type { LiveAccess } from "./live.ts";
import { loadPage } from "./page.ts";
import { answer } from "./server.ts";

export interface ServedLab {
  /** Ends with a slash. */
  readonly url: string;
  readonly close: () => Promise<void>;
}

/** Serves the page on loopback. Port 0 selects a free port. `attached` lists the HTTP origins of real nodes. */
export async function serveLab(port: number, attached: readonly string[], access?: LiveAccess): Promise<ServedLab> {
  const files = await loadPage();
  const isOwnHost = (host: string) => {
    const { port: bound } = server.addr as Deno.NetAddr;
    return host === `127.0.0.1:${bound}` || host === `localhost:${bound}`;
  };
  const stop = new AbortController();
  let server: Deno.HttpServer;
  try {
    server = serve(
      { hostname: "127.0.0.1", port, signal: stop.signal, onListen: () => {} },
      (request) => answer(request, files, isOwnHost, attached, access),
    );
  } catch (error) {
    if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    throw new ConfigurationError(
      `Cannot serve the lab: port ${port} is in use. Choose another with --port, or omit it to use a free port.`,
    );
  }
  const url = `http://127.0.0.1:${(server.addr as Deno.NetAddr).port}/`;
  // An open page keeps its request open, so do not wait for it.
  return { url, close: () => Promise.resolve(stop.abort()) };
}

/** Opens the page in a browser, if there is one. The address has been printed anyway. */
export function openBrowser(url: string): void {
  const program = { darwin: "open", windows: "explorer" }[Deno.build.os as string] ?? "xdg-open";
  try {
    new Deno.Command(program, { args: [url], stdin: "null", stdout: "null", stderr: "null" }).spawn().unref();
  } catch {
    // There is no such program, or no permission to run it.
  }
}
