// One user at each host, in a closed loop of bookings and resizes. Unlike a load balancer, it also sends requests to a
// host that is not serving, because those must lose nothing either.
import { Random } from "../../../../src/machine/define/random.ts";
import { sleep, until } from "../../../support/until.ts";
import type { Fields, Receipt } from "./app.ts";
import { RequestError } from "./host_process.ts";
import type { Hosts } from "./hosts.ts";
import type { Ledger, Outcome } from "./ledger.ts";

const PAUSE_MS = 20;
/** The timeout of a request that may fail. The default would make each step of a stopped deploy take seconds. */
const IMPATIENT_MS = 300;
const REQUESTS_PER_STEP = 5;

interface User {
  requests: number;
  isLeaving: boolean;
  done?: Promise<void>;
}

export class Traffic {
  /** Which requests must succeed from now on: all, those at a host that is serving, or none. */
  promised: "all" | "serving" | "none" = "all";
  /** The timeout of the requests that must succeed; `null` for the default. */
  timeoutMs: number | null = null;
  readonly counts: Record<Outcome, number> = { acknowledged: 0, refused: 0, unknown: 0 };
  readonly #errors: unknown[] = [];
  readonly #users = new Map<string, User>();
  readonly #random = new Random(1, 1);

  constructor(private readonly hosts: Hosts, private readonly ledger: Ledger) {}

  enter(names: readonly string[]): void {
    for (const name of names) {
      const user: User = { requests: 0, isLeaving: false };
      user.done = this.#run(name, user).catch((error) => void this.#errors.push(error));
      this.#users.set(name, user);
    }
  }

  /** Waits for the requests in flight at these hosts. */
  async leave(names: readonly string[] = [...this.#users.keys()]): Promise<void> {
    await Promise.all(names.map((name) => {
      const user = this.#users.get(name);
      this.#users.delete(name);
      if (user !== undefined) user.isLeaving = true;
      return user?.done;
    }));
  }

  /** Waits until each user has made some more requests, whatever their outcomes. */
  async flow(): Promise<void> {
    const goals = [...this.#users.values()].map((user) => ({ user, goal: user.requests + REQUESTS_PER_STEP }));
    await until("each user has made some requests", () => {
      this.throwIfFailed();
      return goals.every(({ user, goal }) => user.requests >= goal);
    });
  }

  throwIfFailed(): void {
    if (this.#errors.length > 0) throw this.#errors[0];
  }

  async #run(name: string, user: User): Promise<void> {
    const { hosts, ledger } = this;
    const hasPhone = hosts.builds.get(name)!.adds === "phone";
    for (; !user.isLeaving; user.requests++) {
      const resize = user.requests % 2 === 1 ? ledger.beginResize(this.#random.unit()) : null;
      const form = resize ?? ledger.beginBooking(hasPhone);
      const { outcome, receipt } = await this.#send(name, resize ? "resize" : "book", form);
      if (resize) ledger.endResize(form.id, outcome);
      else ledger.endBooking(form.id, outcome, receipt?.code);
      if (receipt !== undefined) ledger.builds.add(receipt.build);
      this.counts[outcome]++;
      await sleep(PAUSE_MS);
    }
  }

  async #send(name: string, method: "book" | "resize", form: Fields): Promise<{ outcome: Outcome; receipt?: Receipt }> {
    const { hosts, promised } = this;
    const mustSucceed = promised === "all" || (promised === "serving" && await hosts.ask(name, "passes", "serving"));
    try {
      const receipt = await hosts.ask(name, method, form, mustSucceed ? this.timeoutMs : IMPATIENT_MS);
      return { outcome: "acknowledged", receipt };
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      const { kind } = error.failure;
      if (mustSucceed || !["unknown", "unavailable", "argument"].includes(kind)) this.#errors.push(error);
      return { outcome: kind === "unknown" ? "unknown" : "refused" };
    }
  }
}
