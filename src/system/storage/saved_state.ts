import { readJournals } from "../../node/log/replay.ts";
import { decodeState, type NodeState, type Owner, ownerOf, StateDamage } from "../../node/node_state.ts";
import { ConfigurationError } from "../platform/errors.ts";
import { formatBytes } from "../../common/byte_sizes.ts";
import { absentAsNull } from "./atomic_file.ts";
import { LogDirectories } from "./log_directory.ts";
import { damageError, decodeStateFile, REAL_HOST } from "./state_store.ts";

/**
 * Reads a state file and its journals without locking or changing them; `null` if it does not exist. `state` is that of
 * `readJournals`. Throws `StateDamage` if it is unusable, and an error if it is unreadable.
 */
export function readState(path: string): { state: NodeState; checkpoint: NodeState; owner: Owner } | null {
  const bytes = absentAsNull(() => REAL_HOST.files.readFileSync(path));
  if (bytes === null) return null;
  const text = decodeStateFile(bytes);
  if (text === null) throw new StateDamage("damaged", "none of its copies has the right checksum");
  const owner = ownerOf(text);
  const checkpoint = decodeState(text, owner);
  return { state: readJournals(checkpoint, new LogDirectories(path)).state, checkpoint, owner };
}

/** Returns the error with which a node refuses to start from an unusable file. */
export function startError(damage: StateDamage, { name }: Owner, path: string): Error {
  if (damage.kind === "damaged") return damageError(path, damage.message);
  return new ConfigurationError(`Cannot start node ${name} from ${path}: ${damage.message}.`, { cause: damage });
}

/** The size from which loading a store takes long enough to be reported. */
const SLOW_LOAD_BYTES = 10_000_000;

/** Describes the store of a state, if loading it takes a while; otherwise returns `null`. */
export function largeStoreOf(snapshot: Pick<NodeState["snapshot"], "digest"> | undefined): string | null {
  const { keys = 0, bytes = 0 } = snapshot?.digest ?? {};
  return bytes < SLOW_LOAD_BYTES ? null : `${keys} keys (${formatBytes(bytes)})`;
}
