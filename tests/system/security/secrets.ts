import type { Secrets } from "../../../src/system/security/secret.ts";

/** Returns these secrets, the primary one first. `null` allows unauthenticated messages. */
export const ring = (...secrets: Secrets["ring"]): Secrets => ({ ring: secrets, allowsSigned: true });
