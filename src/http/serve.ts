// `Deno.serve`, without the behaviour that the runtime adds on its own or takes from the environment.

export type ServeOptions = Deno.ServeTcpOptions & Partial<Deno.TlsCertifiedKeyPem>;

// Deno warns on stderr when a handler uses `request.signal`, which also aborts after a successful response. That is
// harmless here, but the warning would end up in the node's log. Compiled executables ignore the flag that turns it off
// (--unstable-no-legacy-abort), so importing this module filters it out.
const warn = console.warn;
console.warn = (...data: unknown[]): void => {
  if (typeof data[0] !== "string" || !data[0].startsWith("Deno.serve: request.signal aborts")) warn(...data);
};

/** Listens exactly where the options say. Throws if it cannot. */
export function serve(options: ServeOptions, handler: Deno.ServeHandler<Deno.NetAddr>): Deno.HttpServer<Deno.NetAddr> {
  discardAddressOverride();
  // DENO_SERVE_AUTOMATIC_COMPRESSION would make ETags weak, and those fail every If-Match.
  const uncompressed = { ...options, automaticCompression: false };
  return Deno.serve(uncompressed, handler);
}

/**
 * DENO_SERVE_ADDRESS replaces the address of a process's first server, which could put a loopback-only API on the
 * network. We have no permission to read or unset the variable. So the first server is one that fails while Deno reads
 * its options, before it listens.
 */
function discardAddressOverride(): void {
  const options = {
    get signal(): AbortSignal {
      throw new Error("this server must not listen");
    },
  };
  try {
    Deno.serve(options, () => new Response());
  } catch {
    // As intended.
  }
}
