/** The globals of a worker, which the compiler's default library lacks. */
export interface WorkerScope<Request, Answer> {
  onmessage: ((event: MessageEvent<Request>) => void) | null;
  postMessage(answer: Answer): void;
}

/** Returns whether a worker may read its module. Deno prints the error of one that may not, even if it is handled. */
export function mayStartWorker(module: URL): boolean {
  if (Deno.build.standalone || module.protocol !== "file:") return true;
  return Deno.permissions.querySync({ name: "read", path: module }).state === "granted";
}
