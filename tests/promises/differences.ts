/** JSON keys whose string values programs depend on. */
const VERBATIM = [
  ...["result", "outcome", "type", "read", "mode", "kind", "event", "value", "requestId", "cluster"],
];

/**
 * Describes the first incompatible difference from the recorded JSON, or returns `null`. Numbers and free text may
 * differ, and extra keys are allowed.
 */
export function jsonDifference(recorded: unknown, today: unknown, path = ""): string | null {
  // A field that was null when recorded may have a value in another run.
  if (recorded === null) return null;
  if (kindOf(recorded) !== kindOf(today)) {
    return `${path} was ${JSON.stringify(recorded)}, and is ${JSON.stringify(today)}`;
  }
  if (typeof recorded !== "object") {
    const isVerbatim = typeof recorded === "string" && VERBATIM.includes(path.split(".").at(-1)!);
    return isVerbatim && withoutNumbers(recorded) !== withoutNumbers(String(today))
      ? `${path} was ${recorded}, and is ${today}`
      : null;
  }
  const fields = new Map(Object.entries(today as object));
  for (const [key, value] of Object.entries(recorded)) {
    // List lengths depend on timing.
    if (Array.isArray(today) && today.length > 0 && !fields.has(key)) continue;
    const difference = jsonDifference(value, fields.get(key), `${path}.${key}`);
    if (difference !== null) return difference;
  }
  return null;
}

function kindOf(json: unknown): string {
  return json === null ? "null" : Array.isArray(json) ? "list" : typeof json;
}

/** Masks numbers, because instance numbers and times vary between runs. */
export function withoutNumbers(text: string): string {
  return withoutRunDetails(text).replace(/\d+/g, "0");
}

/** Masks the time and the random ID at the end of a job's record. */
function withoutRunDetails(text: string): string {
  return text.replace(/(over \d+ host-1)[^"\n]*/g, "$1");
}
