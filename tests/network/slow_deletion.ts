// Runs `paxos` on a file system on which each background deletion takes 50 ms.
import { main } from "../../src/cli/run.ts";

const { remove } = Deno;
Deno.remove = async (path, options) => {
  await new Promise((resolve) => setTimeout(resolve, 50));
  return await remove(path, options);
};
await main();
