import type { MessageSecurity, Protection } from "../../../src/system/security/message_security.ts";
import type { Secrets } from "../../../src/system/security/secret.ts";

/** Returns these secrets, the primary one first. `null` allows unauthenticated messages. */
export const ring = (...secrets: Secrets["ring"]): Secrets => ({ ring: secrets, allowsSigned: true });

/** Returns the protection of a client that signs its messages with the primary secret and does not encrypt them. */
export const signedProtectionOf = (security: MessageSecurity): Protection => `signed-${security.fingerprints[0]}`;
