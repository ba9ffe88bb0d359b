// Explains what an application has thrown. Runtimes word their errors differently, so the text may enter the replicated
// state only as part of an entry, never as something that each replica computes.
import { quoteJson } from "./json_check.ts";

/** The properties in which errors wrap others. The last two are those of a `SuppressedError`. */
const WRAPPING = ["cause", "errors", "error", "suppressed"];

/** Maximum number of errors in one text. */
const MAX_ERRORS = 8;

/** Joins the reasons of an error and of those that it wraps. Returns "" if none has a reason, and never throws. */
export function explain(thrown: unknown, maxLength: number): string {
  const reasons = [...collect(thrown, new Set())].map(ownReason).filter((reason) => reason !== "");
  // The longest reasons are cut first, so that a long message does not hide its cause.
  for (let length = maxLength;; length--) {
    const text = reasons.map((reason) => reason.slice(0, length))
      .reduce((text, reason) => text.includes(reason) ? text : text === "" ? reason : `${text}: ${reason}`, "");
    if (text.length <= maxLength) return text.toWellFormed();
  }
}

function collect(error: unknown, found: Set<unknown>): Set<unknown> {
  if (error === undefined || error === null || found.has(error) || found.size === MAX_ERRORS) return found;
  found.add(error);
  const wrapped = WRAPPING.flatMap((key) => attempt(() => [Object(error)[key]].flat()) ?? []);
  for (const inner of wrapped) collect(inner, found);
  return found;
}

function ownReason(error: unknown): string {
  if (typeof error !== "object") return typeof error === "function" ? "" : String(error);
  const read = (key: string): unknown => attempt(() => Object(error)[key]);
  const type = attempt(() => error!.constructor.name) ?? "Object";
  // An instance of a class is not serialized, because that of an HTTP client may hold the request's credentials.
  const details = type === "Object" ? [attempt(() => quoteJson(error))] : [];
  const reasons = [read("message"), ...details, read("code"), read("status"), type];
  const isInformative = (reason: unknown): boolean =>
    typeof reason === "number" || (typeof reason === "string" && !["", "{}", "Object", "Error"].includes(reason));
  return String(reasons.find(isInformative) ?? "");
}

/** Returns `undefined` if the application's code throws, as a getter may. */
export function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
