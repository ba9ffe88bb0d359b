import { collection, machine } from "@paxos/paxos/machine";

export default machine({
  name: "bank",
  collections: { accounts: collection<string, number>() },
  commands: {
    open({ accounts }, { names, balance }: { names: string[]; balance: number }) {
      for (const name of names) accounts.set(name, balance);
    },
    transfer({ accounts }, { from, to, amount }: { from: string; to: string; amount: number }) {
      for (const [name, change] of [[from, -amount], [to, amount]] as const) {
        const balance = accounts.get(name);
        if (balance === undefined) throw new Error(`${name} has no account`);
        if (balance + change < 0) throw new Error(`${name} has only ${balance}`);
        accounts.set(name, balance + change);
      }
    },
  },
  queries: {
    balance: ({ accounts }, name: string) => accounts.get(name),
    balances: ({ accounts }, range: { from: string; limit: number }) =>
      accounts.scan(range).map(([, balance]) => balance),
  },
});
