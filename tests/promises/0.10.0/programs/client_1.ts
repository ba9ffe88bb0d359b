import { CallError } from "@paxos/paxos/client";

// A web server can pass the failure of a call on to its own caller.
function responseTo(error: unknown): Response {
  if (error instanceof CallError) return Response.json(error, { status: error.status });
  throw error;
}
