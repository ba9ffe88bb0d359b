// The records of `serve --http-audit`. They have no values, and no reasons of outcomes, which can quote values.
import type { Step } from "../../../store/steps.ts";

export interface AuditedStep {
  readonly op: string;
  readonly key?: string;
  readonly prefix?: boolean;
  readonly lease?: string;
}

export interface AuditRecord {
  /** The token's name; `null` if it has none, or is missing or wrong. */
  readonly token: string | null;
  /** The IP address of the client or its proxy. */
  readonly from: string | null;
  readonly outcome: "chosen" | "not_chosen" | "unknown" | "redirected" | "unauthorized" | "forbidden";
  readonly revision: number | null;
  /** The path of the request, without the query, which may hold a token. */
  readonly path: string;
  /** Identifies an update of the library, which may send it several times. */
  readonly update?: string;
  readonly steps: readonly AuditedStep[];
}

export type Audit = (record: AuditRecord) => void;

export function audited(step: Step): AuditedStep {
  const { op, key, prefix, lease }: AuditedStep = step;
  return { op, ...(key !== undefined && { key }), ...(prefix && { prefix }), ...(lease !== undefined && { lease }) };
}
