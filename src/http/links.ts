// Links that survive a proxy which serves the node under a path of its own.
import type { HttpResponse } from "./responses.ts";

/** Rewrites the paths in `Link` and `Location` as references relative to the request's (RFC 3986, section 5.2). */
export function makeLinksRelative({ headers }: HttpResponse, requestPath: string): void {
  // The client resolves `.` and `..` in its own path too.
  const depth = new URL(`path://node/${requestPath.slice(1)}`).pathname.split("/").length - 2;
  const root = "../".repeat(depth) || "./";
  for (const name of ["link", "location"]) {
    const link = headers.get(name);
    if (link !== undefined) headers.set(name, link.replace(/^(<?)\//, `$1${root}`));
  }
}
