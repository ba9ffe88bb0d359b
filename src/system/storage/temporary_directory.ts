import { rmSync } from "node:fs";
import { serverPlatform } from "../platform/server_platform.ts";

/** Creates a directory that is removed on disposal, unless it is already gone. */
export function temporaryDirectory(prefix: string): Disposable & { readonly path: string } {
  const path = serverPlatform.makeTempDirSync(prefix);
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true, force: true }) };
}
