import { nextToken } from "./lifecycle.ts";
import type { RetryPolicy } from "./declaration.ts";
import { Random } from "../define/random.ts";
import type { CommandPlace } from "../../store/state_machine.ts";
import { fnv1a } from "../../common/hash.ts";
import { fromJson } from "../../common/json.ts";
import type { Action } from "./rows.ts";

const hex = (number: number, digits: number): string => (number % 16 ** digits).toString(16).padStart(digits, "0");

/**
 * Returns a UUID of version 7. After the time, it has the place of the call, so that actions queue up as they were
 * scheduled. The rest tells clusters apart, which may use one account of the other service.
 */
export function actionId({ instanceNumber, position, now }: CommandPlace, count: number, call: string): string {
  const time = hex(Math.max(Math.floor(now), 0), 12);
  const rest = hex(count, 4) + hex(new Random(instanceNumber, fnv1a(call)).below(2 ** 32), 8);
  return `${time.slice(0, 8)}-${time.slice(8)}-7${hex(instanceNumber, 3)}-8${hex(position, 3)}-${rest}`;
}

export function newAction(id: string, at: number, call: string, { attempts, retryMs }: RetryPolicy): Action {
  const token = nextToken({ id, token: "" }, at);
  return { id, call: fromJson(call), state: "pending", at, left: attempts, attempts, retryMs, token };
}
