/**
 * Stops capturing stack traces until disposal. They take most of the time of a test that causes thousands of errors.
 */
export function withoutStackTraces(): Disposable {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  return { [Symbol.dispose]: () => void (Error.stackTraceLimit = stackTraceLimit) };
}
