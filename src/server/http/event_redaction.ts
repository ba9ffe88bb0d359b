// Events for a reader who may not read every key. Fields are listed one by one, so that a new one stays hidden.

type Fields = Readonly<Record<string, unknown>>;

const SHOWN: ReadonlySet<string> = new Set([
  ...["nodes", "master", "master_uid", "lease_remaining_ms", "for_ms", "change", "address", "state_path", "counts"],
  ...["instance_number", "node_instance_number", "promised_id", "accepted_id", "save_ms", "from", "to"],
  ...["keys", "bytes", "total_keys", "total_bytes", "instances_behind"],
]);
const SHOWN_OF_MESSAGE: readonly string[] = [
  ...["type", "operation", "result", "outcome", "node"],
  ...["instanceNumber", "proposalId", "promisedId", "acceptedId"],
];
/**
 * Events that are shown in full. `trouble` is not one, because it can quote a key, or an error of a custom state
 * machine.
 */
const WITHOUT_DATA: readonly string[] = ["cluster", "notice", "retired"];
const HIDDEN = "(hidden: needs a token that reads every key)";
/**
 * Hidden fields become `null`, except these: readers have never seen `null` there, so they get a placeholder of the
 * usual type.
 */
const PLACEHOLDERS: Fields = { text: HIDDEN, description: HIDDEN, entry: {}, no_effect: [] };

export function withoutValues(event: string, fields: Fields): Fields {
  if (WITHOUT_DATA.includes(event)) return fields;
  const shown = Object.entries(fields).map(([name, field]) => {
    if (name === "message") return [name, outlineOf(field as Fields)];
    return [name, SHOWN.has(name) ? field : PLACEHOLDERS[name] ?? null];
  });
  return { ...Object.fromEntries(shown), redacted: true };
}

function outlineOf(message: Fields): Fields {
  const outline = Object.fromEntries(SHOWN_OF_MESSAGE.map((name) => [name, message[name]]));
  return message.type === "accept" ? { ...outline, value: {} } : outline;
}
