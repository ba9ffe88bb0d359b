// The keys of a machine that the store itself must recognize. `src/machine` defines their values.

/** The prefix of a machine's items. The key itself is the header, which names the machine that they belong to. */
export const MACHINE_PREFIX = "_machine/";
/** This row is absent until a machine has started empty or changed its version. */
export const LAYOUT_KEY = `${MACHINE_PREFIX}.layout`;
/** The timers' prefixes cannot collide with a collection, because the name of a collection starts with a letter. */
export const TIMER_PREFIX = `${MACHINE_PREFIX}.timers/`;
export const FAILED_PREFIX = `${MACHINE_PREFIX}.timers_failed/`;
