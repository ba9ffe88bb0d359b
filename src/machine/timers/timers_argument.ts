// Up to 0.5, commands and migrations got three arguments, so a function may have a fourth parameter of its own, as in
// `withdraw(accounts, amount, moment, mayOverdraw = false)`. The timers must not replace that default.
import type { Timers } from "../keyed/definition.ts";

const TIMERS_INDEX = 3;

const COMMENT = /\/\*[^]*?\*\/|\/\/.*/;
const STRING = /(["'`])(?:\\[^]|(?!\1)[^\\])*\1/;
/** A slash after an operator begins a regular expression. After an operand, it divides. */
const REGULAR_EXPRESSION = /\/(?<=[=>(,:[!&|?]\s*\/)(?:\\.|\[(?:\\.|[^\]\\])*\]|[^/\\[\n])+\//;
const TOKEN = new RegExp(`${COMMENT.source}|${STRING.source}|${REGULAR_EXPRESSION.source}|\\S`, "g");

const hasOwnDefault = new WeakMap<object, boolean>();

/** Returns the arguments to pass to a function after the third. */
export function timersArgument(run: unknown, timers: Timers | undefined): [Timers?] {
  if (timers === undefined || typeof run !== "function") return [];
  // `length` counts the parameters before the first one that has a default or takes the rest.
  if (run.length > TIMERS_INDEX) return [timers];
  if (!hasOwnDefault.has(run)) hasOwnDefault.set(run, hasDefault(Function.prototype.toString.call(run), TIMERS_INDEX));
  return hasOwnDefault.get(run) ? [] : [timers];
}

/** Returns whether the parameter at this index has a default, given the source text of a function. */
function hasDefault(source: string, index: number): boolean {
  let depth = 0;
  let commas = 0;
  for (const [token] of source.matchAll(TOKEN)) {
    if (depth === 1 && token === ")") break;
    if (depth === 1 && token === "=" && commas === index) return true;
    if (depth === 1 && token === ",") commas++;
    if ("([{".includes(token)) depth++;
    if (")]}".includes(token)) depth--;
  }
  return false;
}
