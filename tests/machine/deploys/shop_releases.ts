// Releases of one machine with different schemas, and a cluster that deploys them.
import { collection, machine, type StandardSchema } from "../../../src/machine/machine.ts";
import { assertEquals } from "../../assert.ts";
import { MODES, NAMES } from "../machine_cluster.ts";
import { observe } from "../operator_view.ts";
import { DeployCluster } from "./deploy_cluster.ts";

export type Order = Record<string, unknown>;
export type Checks = Record<string, (value: unknown) => boolean>;

export const isText = (value: unknown) => typeof value === "string";
export const isNumber = (value: unknown) => typeof value === "number";
export const oneOf = (...values: unknown[]) => (value: unknown) => values.includes(value);
export const FIRST: Checks = { email: isText, state: oneOf("open") };
export const WITH_TAX: Checks = { ...FIRST, tax: isNumber };

export const counts = { validations: 0 };

export const optional = (check: Checks[string]) => (value: unknown) => value === undefined || check(value);

/** Its output lacks the fields that it does not know. */
export function schemaOf(checks: Checks): StandardSchema<Order> {
  const validate = (value: unknown) => {
    counts.validations++;
    const [field] = Object.keys(checks).filter((field) => !checks[field]!((value as Order)[field]));
    if (field !== undefined) return { issues: [{ message: "wrong", path: [field] }] };
    return { value: Object.fromEntries(Object.keys(checks).map((name) => [name, (value as Order)[name]])) };
  };
  return { "~standard": { version: 1, validate } };
}

interface Release {
  readonly checks?: Checks;
  readonly name?: string;
  readonly storedAs?: string;
  readonly unique?: boolean;
  readonly more?: object;
  readonly versions?: Parameters<typeof machine>[0]["versions"];
  readonly buildId?: string | undefined;
}

/** Each call answers with the label of the release that has run it. */
export function partsOf(label: string, { checks = FIRST, name = "orders", storedAs, unique = false, more }: Release) {
  const orders = collection<number, Order>({ value: schemaOf(checks), ...(storedAs && { storedAs }) })
    .index("byEmail", (order) => [String(order.email)], { unique });
  // deno-lint-ignore no-explicit-any
  type Data = any;
  return {
    name: "shop",
    collections: { [name]: orders, ...more },
    commands: {
      put: (data: Data, [id, order]: [number, Order]) => (data[name].set(id, order), label),
      remove: (data: Data, id: number) => (data[name].delete(id), label),
      note: (data: Data) => data.notes.set("a", 1),
    },
    queries: {
      count: (data: Data) => [label, data[name].count()],
      get: (data: Data, id: number) => data[name].get(id),
    },
  };
}

export function release(label: string, options: Release = {}) {
  const { versions = {}, buildId } = options;
  return machine({ ...partsOf(label, options), versions, buildId });
}

export class Shop extends DeployCluster {
  static with(Machine: DeployCluster["Machine"], nodeClass = MODES["without a master"], orders = 6): Shop {
    const cluster = new Shop(Machine, { nodeClass });
    cluster.deploy(Machine);
    for (let id = 0; id < orders; id++) cluster.put(id);
    return cluster;
  }

  override deploy(Machine: DeployCluster["Machine"], names: Iterable<string> = NAMES): void {
    // The followers learn the last decision, as they would before a real node has restarted.
    this.run(2000);
    super.deploy(Machine, names);
  }

  /** Leaves the layout as release 0.9 has written it. */
  forgetBuild(): void {
    this.putRows({ "_machine/.layout": '{"indexes":{},"unfilled":[],"steps":[]}' });
  }

  put(id: number, fields: Order = {}, first = "A"): unknown {
    return this.do(JSON.stringify(["put", [id, { email: `${id}@x`, state: "open", ...fields }]]), first);
  }

  /** Fails if the deploy would stall at a node. */
  async roll(Machine: DeployCluster["Machine"]): Promise<void> {
    for (const name of NAMES) {
      this.deploy(Machine, name);
      const { ready, text } = await observe(this);
      assertEquals(ready, "ABC", text);
    }
  }
}
