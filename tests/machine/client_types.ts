// This file is only type-checked. All but its last function also compiles with release 0.6.
import type {
  Arguments,
  CallOptions,
  CommandOutcome,
  MachineClient,
  MachineType,
  PaxosClient,
  QueryOutcome,
} from "../../src/client/client.ts";

type Commands = { buy(state: unknown, seat: string): number };
type Shop = { definition: { commands: Commands; queries: { left(): number } } };

const notChosen = { outcome: "not_chosen", reason: "taken", node: null } satisfies CommandOutcome<number>;
const refused = { outcome: "refused", reason: "closed" } satisfies QueryOutcome<number>;
const calls = { do: () => Promise.resolve(notChosen), ask: () => Promise.resolve(refused) };

export const fakeClient: Pick<PaxosClient, "machine"> = { machine: () => calls };

export class FakeShop implements MachineClient<Shop> {
  ask = calls.ask;

  do<Name extends keyof Commands>(_name: Name, ..._argument: Arguments<Commands[Name]>) {
    return calls.do();
  }
}

export class Wrapping implements Pick<PaxosClient, "machine"> {
  constructor(readonly client: PaxosClient) {}

  machine<Machine extends MachineType>(options?: CallOptions): MachineClient<Machine> {
    const real = this.client.machine<Machine>(options);
    return { do: (name, ...argument) => real.do(name, ...argument), ask: real.ask };
  }
}

export function shops(client: PaxosClient): MachineClient<Shop>[] {
  return [client.machine(), client.machine<Shop>(), calls satisfies ReturnType<typeof client.machine<Shop>>];
}

export async function statuses(client: PaxosClient): Promise<number[]> {
  const STATUS = { refusal: 409, argument: 400, bug: 500, unavailable: 503 };
  const shop = client.machine<Shop>();
  const got = await shop.do("buy", "A1", { idempotencyKey: "k" });
  const found = await shop.ask("left");
  // @ts-expect-error: there is no such query.
  shop.watch("right");
  return [got.outcome === "not_chosen" ? STATUS[got.kind] : 200, found.outcome === "value" ? 200 : STATUS[found.kind]];
}
