/**
 * Returns the error code of a rejected update. Sessions replicate only the result string, whose wording is fixed by
 * the protocol version, so the code has to be derived from it.
 */
export function causeOfResult(result: string): "condition" | "no_room" | "refused" {
  if (/^all values together would take \d+ bytes/.test(result)) return "no_room";
  const isCondition = /^the value is .+, not (".*|none)$/s.test(result) ||
    /^(there is no value|instance \d+ decided the value), not instance \d+$/.test(result);
  return isCondition ? "condition" : "refused";
}
