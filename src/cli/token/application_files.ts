// Writes all that an application needs to connect: its token, the certificates to trust, and its paxos.json.
import { ConfigurationError, isNamed, osReason, ReportedError } from "../../system/platform/errors.ts";
import { checkedUrl } from "../../client/transport/https/credentials.ts";
import { readText } from "../../system/config/text_file.ts";
import { join } from "../../system/platform/paths.ts";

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
