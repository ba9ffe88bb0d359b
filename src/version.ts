/** The version of this program, as in deno.json. */
export const VERSION = "0.10.0";

/** The short hash of its commit. `git archive` and the release build fill it in; a checkout has the placeholder. */
export const COMMIT = "$Format:%h$";
