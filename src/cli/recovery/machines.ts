import { machine } from "../../machine/machine.ts";
import { ChainState } from "../../store/chain_state.ts";
import { Members } from "../../store/members.ts";
import { loadComposition } from "../../server/user_code/node_file.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import type { ConversionOptions } from "../../system/storage/legacy/conversion.ts";
import type { NextMachine } from "../../system/storage/legacy/opaque_state.ts";

export const emptyMachine: ConversionOptions["emptyMachine"] = (name) => {
  const Empty = machine({ name, collections: {}, commands: {} });
  return new Empty();
};

/** Loads the file of `recover --node`. */
export async function loadNextMachine(path: string): Promise<NextMachine> {
  const { createMachine } = await loadComposition(path, false);
  const { program } = new ChainState(new Members([]), createMachine?.()).runner;
  if (program?.model !== undefined) return { path, name: program.name, model: program.model };
  throw new ConfigurationError(`${path} exports no state machine: name a file with export default machine({ ... }).`);
}
