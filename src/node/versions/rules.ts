// The rules by which the chain's entries are applied. All nodes must apply an entry alike, so a rule only changes when the chain says so.
import {
  MAX_BYTES_AT_WORK,
  MAX_COMMAND_BYTES,
  MAX_RESULT_BYTES,
  MAX_SESSION_BYTES,
  MAX_SESSIONS,
  MAX_SESSIONS_AT_WORK,
  MAX_STATE_BYTES,
} from "../state/limits.ts";

/** What depends on the version of the chain. */
export interface Rules {
  /** How many sessions to keep. */
  readonly maxSessions: number;
  /** The largest table of sessions, in bytes. */
  readonly maxSessionBytes: number;
  /** Up to how many sessions the table grows while they are at work. */
  readonly maxSessionsAtWork: number;
  /** Up to how many bytes it grows. */
  readonly maxBytesAtWork: number;
  /** The largest state of the state machine, in bytes. */
  readonly maxStateBytes: number;
  /** The largest update that a node proposes, in bytes. */
  readonly maxCommandBytes: number;
  /** The longest result that a session remembers, in bytes. */
  readonly maxResultBytes: number;
  /** Whether results become text, and a state machine that returns none is undone. */
  readonly checksResults: boolean;
  /** Whether a state machine restores what it has saved after each entry, as it does when its node starts again. */
  readonly restoresState: boolean;
  /** Whether entries tell the time. */
  readonly tellsTime: boolean;
  /** Whether the chain names its state machine, and decides its version. */
  readonly namesMachine: boolean;
  /** Whether all members encrypt their messages, if they have a secret. */
  readonly sealsMessages: boolean;
}

/** The rules of the first release. */
const FIRST: Rules = {
  maxSessions: MAX_SESSIONS,
  maxSessionBytes: MAX_SESSION_BYTES,
  maxSessionsAtWork: MAX_SESSIONS,
  maxBytesAtWork: MAX_SESSION_BYTES,
  maxStateBytes: 30_000,
  maxCommandBytes: 30_000,
  maxResultBytes: Infinity,
  checksResults: false,
  restoresState: false,
  tellsTime: false,
  namesMachine: false,
  sealsMessages: false,
};

/** The rules by version, the first one first. Never change those of a released version. Add a version that says what is different. */
const VERSIONS: readonly Rules[] = [
  FIRST,
  {
    ...FIRST,
    maxSessionsAtWork: MAX_SESSIONS_AT_WORK,
    maxBytesAtWork: MAX_BYTES_AT_WORK,
    maxStateBytes: MAX_STATE_BYTES,
    maxCommandBytes: MAX_COMMAND_BYTES,
    maxResultBytes: MAX_RESULT_BYTES,
    checksResults: true,
    restoresState: true,
    tellsTime: true,
    namesMachine: true,
    sealsMessages: true,
  },
];

/** The highest version that this program knows. */
export const NEWEST_VERSION: number = VERSIONS.length;

/** Returns the rules of a version that this program knows. */
export function rulesOf(version: number): Rules {
  const rules = VERSIONS[version - 1];
  if (rules === undefined) {
    throw new Error(`the chain has version ${version}, and this program knows ${NEWEST_VERSION}`);
  }
  return rules;
}
