import { CallError } from "../../src/client/client.ts";

export type Settled = Partial<NonNullable<CallError["cause"]>> & { readonly answer?: unknown; readonly code?: string };

/** Returns the answer of a connection's call, or else the cause of its `CallError`. */
export function settled(call: Promise<unknown>): Promise<Settled> {
  return call.then((answer) => ({ answer }), (error) => {
    if (error instanceof CallError) return error.cause!;
    throw error;
  });
}
