// Releases of one machine that need no version. Each call tells which release has run it.
import { action, collection, machine } from "../../src/machine/machine.ts";
import { object, optional, text } from "./schemas.ts";

/** `field` is the optional field that holds a note's text. */
export function notesRelease(label: string, field = "text") {
  const value = object<Record<string, string | undefined>>({ [field]: optional(text) });
  return machine({
    name: "notes",
    buildId: label,
    collections: { notes: collection({ key: text, value }) },
    actions: { mail: action<string>() },
    commands: {
      add: ({ notes }, key: string) => (notes.set(key, { [field]: key }), label),
      remove: ({ notes }, key: string) => (notes.delete(key), label),
      order: (_, key: string, { now, timers }) => void timers.schedule(now, "mail", key),
    },
    queries: {
      count: ({ notes }) => `${label} ${notes.count()}`,
      has: ({ notes }, key: string) => `${label} ${notes.get(key) !== undefined}`,
    },
  });
}

export const OldNotes = notesRelease("old");
export const NewNotes = notesRelease("new");
/** It has renamed the field, so it does not fit the notes of the others. */
export const RenamedNotes = notesRelease("renamed", "body");
