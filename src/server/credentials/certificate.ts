import { X509Certificate } from "node:crypto";
import { readText } from "../../system/config/text_file.ts";
import type { Certificate } from "../http/connections/exchange.ts";
import { secureContext } from "../../system/net/tls_termination.ts";
import { ConfigurationError, isNamed, osReason } from "../../system/platform/errors.ts";
import { serverPlatform } from "../../system/platform/server_platform.ts";
import type { CredentialFormat } from "./credential_file.ts";

const DAY_MS = 86_400_000;
const MAX_WARNING_MS = 30 * DAY_MS;
/**
 * Warn only in this last share of a certificate's lifetime. A fixed period would warn of a short-lived one before
 * renewal is due.
 */
const WARNING_SHARE = 0.1;

export interface DatedCertificate extends Certificate {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The files of `--http-cert` and `--http-key`, for a service on `host`. */
export function certificateFormat(
  certPath: string,
  keyPath: string,
  host: string,
  isFixed: boolean,
  wallMs: () => number,
): CredentialFormat<DatedCertificate> {
  const refuse = (why: string): never => {
    throw new ConfigurationError(`Cannot use the certificate ${certPath} with the key ${keyPath}: ${why}.`);
  };
  const hostname = serverPlatform.spareHost?.(host);
  const validate = (cert: string, keys: string): DatedCertificate => {
    try {
      // If the file has several keys, choose in the order that `Deno.serve` uses. `node:tls` would take the first.
      const key = ["RSA ", "", "EC "].map((type) => firstBlock(keys, `${type}PRIVATE KEY`)).find(Boolean) ?? keys;
      // This checks the whole chain and the key, before a handshake can fail on them.
      if (hostname !== undefined) serverPlatform.tryTls!(hostname, cert, key);
      if (!isFixed) secureContext(cert, key);
      const leaf = new X509Certificate(firstBlock(cert, "CERTIFICATE") ?? cert);
      const names = leaf.subjectAltName?.match(/(?<=^DNS:|, DNS:)[^,]+/g) ?? [];
      return { cert, key, names, isFixed, fromMs: Date.parse(leaf.validFrom), untilMs: Date.parse(leaf.validTo) };
    } catch (error) {
      if (isNamed(error, "NotCapable")) throw error;
      return refuse(
        /KeyMismatch|key values mismatch/.test(String(error))
          ? "the key belongs to another certificate. Name the matching key, and put the node's own certificate first in its file"
          : `${osReason(error)}. --http-cert needs a complete PEM chain, and --http-key a PEM key without a passphrase`,
      );
    }
  };
  return {
    name: "certificate",
    paths: [certPath, keyPath],
    // Wait until the files stop changing, because a partly copied chain that ends after its first certificate looks
    // complete.
    mustSettle: true,
    read: (path) => readText(path, path === certPath ? "the certificate" : "the key", "Name a readable PEM file"),
    parse([cert, key], current) {
      const next = validate(cert!, key!);
      // At startup, accept a certificate whatever its dates, because the cluster needs this node's vote.
      if (current === null) return next;
      if (wallMs() > next.untilMs) refuse(`it expired at ${timeText(next.untilMs)}. Renew it`);
      if (wallMs() < next.fromMs) refuse(`it is not valid before ${timeText(next.fromMs)}, and will be used from then`);
      if (isFixed) refuse("--http-fixed-cert is set. Restart the node to use it");
      return next;
    },
    describe: ({ untilMs }) => `it expires at ${timeText(untilMs)}`,
  };
}

/**
 * Returns a PEM block in its strict form. `Deno.serve` also accepts indentation, any line ending, and text around it.
 */
function firstBlock(pem: string, label: string): string | undefined {
  const body = new RegExp(`^-----BEGIN ${label}-----([^-]*)-----END ${label}-----`, "m").exec(pem)?.[1];
  return body &&
    `-----BEGIN ${label}-----\n${body.replace(/\s/g, "").replace(/.{1,64}/g, "$&\n")}-----END ${label}-----\n`;
}

/**
 * Describes a certificate that is invalid or soon will be; otherwise `null`. The text changes daily until it expires.
 */
export function expiryWarning({ fromMs, untilMs }: DatedCertificate, nowMs: number): string | null {
  const leftMs = untilMs - nowMs;
  if (nowMs < fromMs) return `has a certificate that is not valid before ${timeText(fromMs)}`;
  if (leftMs < 0) return `has a certificate that expired at ${timeText(untilMs)}`;
  if (leftMs > Math.min(MAX_WARNING_MS, WARNING_SHARE * (untilMs - fromMs))) return null;
  const within = leftMs > DAY_MS ? ` within ${Math.ceil(leftMs / DAY_MS)} days,` : "";
  return `has a certificate that expires${within} at ${timeText(untilMs)}`;
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(".000", "");
}
