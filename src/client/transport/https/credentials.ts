import type { HttpAccess } from "../../../system/config/configuration.ts";
import { readText } from "../../../system/config/text_file.ts";
import { isLoopback, literal } from "../../../system/net/addresses.ts";
import { ConfigurationError } from "../../../system/platform/errors.ts";
import { absolutePath } from "../../../system/platform/runtime.ts";
import { platform } from "../../../system/platform/platform.ts";
import { PolledFile } from "../../../system/security/polled_file.ts";
import { variableAt } from "../../../system/security/secret.ts";

/** Returns a text that was read within this time, or else the last valid one. */
type Source = (maxAgeMs: number) => string | undefined;

export interface Credentials {
  readonly token: Source;
  readonly ca: Source;
}

const TOKEN = /^[ -~]+$/;
const CERTIFICATES = /-----END CERTIFICATE-----/;

/** Loads the token and the CA certificates. Throws a `ConfigurationError` if they cannot be used. */
export async function credentialsOf({ token, tokenFile, caFile }: HttpAccess): Promise<Credentials> {
  if (token !== undefined && (tokenFile !== undefined || typeof token !== "string" || !TOKEN.test(token.trim()))) {
    throw new ConfigurationError("Cannot use the token: give either tokenFile, or token as one line of ASCII text.");
  }
  // Catch a token that was given as the file name, because the error for a missing file would print it.
  if (/(^|[\\/])paxos_[0-9a-f]{64}$/.test(tokenFile ?? "")) {
    throw new ConfigurationError(
      "Cannot use the token file: its name is a token. Put that into a file, and name the file.",
    );
  }
  return {
    token: tokenFile === undefined
      ? () => token?.trim()
      : await reloadingSource(tokenFile, "the token file", TOKEN, "only the token"),
    ca: caFile === undefined
      ? () => undefined
      : await reloadingSource(caFile, "the CA file", CERTIFICATES, "PEM certificates"),
  };
}

async function reloadingSource(given: string, what: string, pattern: RegExp, content: string): Promise<Source> {
  const value = variableAt(given)?.trim();
  if (value !== undefined) {
    if (pattern.test(value)) return () => value;
    throw new ConfigurationError(`Cannot use ${given}: it has another format. Put ${content} into it.`);
  }
  // The working directory may change later.
  const path = await absolutePath(given);
  const advice = `Name a file that contains ${content}`;
  const read = (): string => {
    const text = readText(path, what, advice).trim();
    if (pattern.test(text)) return text;
    throw new ConfigurationError(`Cannot use ${what} ${path}: it is empty or has another format. ${advice}.`);
  };
  // Opening a pipe again would block.
  const file: PolledFile<string> = new PolledFile(read(), () => platform.statSync(path).isFile ? read() : file.content);
  return (maxAgeMs) => {
    file.reload(maxAgeMs);
    return file.content;
  };
}

/** Returns the URL without a final slash. Throws a `ConfigurationError` unless a token may be sent there. */
export function checkedUrl(text: string): string {
  const refuse = (why: string): never => {
    throw new ConfigurationError(
      `Cannot use the URL ${JSON.stringify(String(text).replace(/[^/]*@|\?.*/g, ""))}: ${why}.`,
    );
  };
  if (!/^\s*https?:\/\//i.test(text) || !URL.canParse(text)) refuse("write it as https://HOST:PORT");
  const { protocol, hostname, origin, pathname, href } = new URL(text);
  if (href !== origin + pathname) refuse("leave out its user, password, query and fragment");
  const isLocal = hostname === "localhost" || literal(hostname.replace(/[[\]]/g, ""))?.some(isLoopback);
  if (protocol === "http:" && !isLocal) {
    refuse("others could read the token and the values, so use https for another host");
  }
  return href.replace(/\/+$/, "");
}
