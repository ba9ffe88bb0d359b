// Opens an archive as a user whom file modes bind, and prints its items: unprivileged.ts read|follow FILE
import process from "node:process";
import { readIfArchive } from "../../../src/backup/archive/reader.ts";
import { ArchiveWriter } from "../../../src/backup/archive/writer.ts";

export const NOBODY = 65534;

if (import.meta.main) {
  const [action, path] = Deno.args as [string, string];
  // The modules have been loaded by now, so that user needs no access to them.
  if (Deno.uid() === 0) process.seteuid!(NOBODY);
  if (action === "follow") new ArchiveWriter(path, () => {})[Symbol.dispose]();
  using backup = readIfArchive(path, "latest", { warn() {} })!;
  console.log(JSON.stringify([...backup.items()]));
}
