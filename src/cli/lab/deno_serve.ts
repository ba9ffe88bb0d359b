// `Deno.serve`, without the address that the runtime takes from the environment.

/** Listens exactly where the options say. Throws if it cannot. */
export function serve(options: Deno.ServeTcpOptions, handler: Deno.ServeHandler): Deno.HttpServer {
  discardAddressOverride();
  return Deno.serve(options, handler);
}

/**
 * DENO_SERVE_ADDRESS replaces the address of a process's first server, which could put a loopback-only page on the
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
