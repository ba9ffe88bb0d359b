// `paxos` with a planted fault: its archive misses the deletion of the key `doomed`, and has a matching checksum.
import { main } from "../../../src/cli/run.ts";
import { ArchiveWriter } from "../../../src/backup/archive/writer.ts";

const { append } = ArchiveWriter.prototype;
ArchiveWriter.prototype.append = function (versions, ...rest) {
  return append.call(this, versions.filter(({ key, item }) => key !== "doomed" || item !== null), ...rest);
};
await main();
