import { encodeSecrets, type Secrets } from "../../security/secret.ts";
import { replaceFile } from "../shared/replace_file.ts";

export function writeSecrets(path: string, secrets: Secrets): void {
  replaceFile(path, "the secret file", encodeSecrets(secrets), 0o600);
}
