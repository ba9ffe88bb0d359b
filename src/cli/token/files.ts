// Writes the token file, and what an application needs to connect: its token, its certificates and its paxos.json.
import { checkedUrl } from "../../client/transport/https/credentials.ts";
import {
  encodeTokens,
  MAX_TOKEN_FILE_BYTES,
  parseTokens,
  readTokensText,
  type TokenEntry,
} from "../../server/credentials/token_file.ts";
import { readText } from "../../system/config/text_file.ts";
import { ConfigurationError, isNamed, osReason, ReportedError } from "../../system/platform/errors.ts";
import { dirname, join } from "../../system/platform/paths.ts";
import { absentAsNull } from "../../system/storage/atomic_file.ts";
import { replaceFile } from "../shared/replace_file.ts";

/** Changes the token file under a lock, and undoes that if `deliver` throws. A missing file has no entries. */
export function editTokens(
  path: string,
  change: (entries: readonly TokenEntry[]) => readonly TokenEntry[],
  deliver: () => void = () => {},
): void {
  using _lock = lockForEditing(path);
  const before = absentAsNull(() => Deno.lstatSync(path)) === null ? [] : parseTokens(readTokensText(path), path);
  write(path, change(before));
  try {
    deliver();
  } catch (error) {
    write(path, before);
    throw error;
  }
}

function write(path: string, entries: readonly TokenEntry[]): void {
  const bytes = new TextEncoder().encode(encodeTokens(entries));
  if (bytes.length > MAX_TOKEN_FILE_BYTES) throw new ReportedError(`${path} is full: remove unused tokens first.`);
  replaceFile(path, "the token file", bytes, 0o644);
}

/**
 * Locks the file's directory, because a lock on the file would be lost when it is replaced. Windows cannot, and uses a
 * lock file instead.
 */
function lockForEditing(path: string): Disposable {
  try {
    const target = absentAsNull(() => Deno.realPathSync(path)) ?? path;
    const file = Deno.build.os === "windows"
      ? Deno.openSync(`${target}.lock`, { write: true, create: true })
      : Deno.openSync(dirname(target));
    file.lockSync(true);
    return file;
  } catch (error) {
    if (isNamed(error, "NotCapable")) throw error;
    throw new ReportedError(`Cannot change ${path}: ${osReason(error)}. Check its directory.`, { cause: error });
  }
}

/** Checks the arguments. Returns a function that creates the directory, which only its owner can read. */
export function applicationWriter(directory: string, token: string, urls: string, caFile?: string): () => void {
  const ca = caFile === undefined ? undefined : certificatesOf(caFile);
  const settings = { urls: urls.split(",").map(checkedUrl), tokenFile: "token", caFile: ca && "ca.pem" };
  const files = { "paxos.json": JSON.stringify(settings, null, 2), token, ...(ca && { "ca.pem": ca }) };
  return () => {
    let isCreated = false;
    try {
      Deno.mkdirSync(directory, { mode: 0o700 });
      isCreated = true;
      for (const [name, text] of Object.entries(files)) {
        Deno.writeTextFileSync(join(directory, name), `${text}\n`, { mode: name === "token" ? 0o600 : 0o644 });
      }
    } catch (error) {
      if (isCreated) Deno.removeSync(directory, { recursive: true });
      if (isNamed(error, "NotCapable")) throw error;
      throw new ReportedError(
        `Cannot create ${directory}: ${osReason(error)}. Give --output a new path with free space.`,
      );
    }
  };
}

/** Returns only the certificates in the file, so that a private key beside them is not copied. */
function certificatesOf(path: string): string {
  const advice = "Name the PEM certificate of the nodes, or of their issuer";
  const text = readText(path, "the CA file", advice);
  const found = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  if (found === null) throw new ConfigurationError(`${path} has no certificate. ${advice}.`);
  return found.join("\n");
}
