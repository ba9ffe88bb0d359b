// The keys under which a machine keeps its rows in the store.
import { RESERVED_PREFIX } from "../store/limits.ts";

/** The prefix of a machine's items. The key itself is the header, which names the machine that they belong to. */
export const MACHINE_PREFIX = RESERVED_PREFIX;
/** This row is absent until a machine has started empty or changed its version. */
export const LAYOUT_KEY = `${MACHINE_PREFIX}.layout`;
/** The timers' prefixes cannot collide with a collection, because the name of a collection starts with a letter. */
export const TIMER_PREFIX = `${MACHINE_PREFIX}.timers/`;
export const FAILED_PREFIX = `${MACHINE_PREFIX}.timers_failed/`;
