// Deno warns on stderr when a handler uses `request.signal`, which also aborts after a successful response. That is
// harmless here, but the warning would end up in the node's log. Compiled executables ignore the flag that turns it off
// (--unstable-no-legacy-abort), so importing this module filters it out.
const warn = console.warn;
console.warn = (...data: unknown[]): void => {
  if (typeof data[0] !== "string" || !data[0].startsWith("Deno.serve: request.signal aborts")) warn(...data);
};
