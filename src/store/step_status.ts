// Deno's timer for `timeLimitMs` can fire after its call has returned. It then terminates whatever code is running,
// without running any `catch` or `finally`. So a host records whether each step has reached its end.

/**
 * Code outside a step that finds `running` knows that the step was interrupted. The state may then hold half a command,
 * and must be neither served nor saved. The host sets `interrupted` when it notices. A step that completes leaves
 * `undefined`.
 */
export type StepStatus = "running" | "interrupted" | undefined;

export const INTERRUPTED_STEP = "the node was interrupted in the middle of a step: start it again";
