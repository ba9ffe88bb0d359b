// A state machine with each kind of mistake whose error quotes a stored value.
import { collection, machine } from "../../src/machine/machine.ts";
import { schema } from "../machine/schemas.ts";

type Login = { password: string; isLocked?: boolean };

/** Its message quotes another field than the one at fault. */
const Login = schema<Login>((value) => {
  const { password, isLocked } = value as Login;
  return isLocked ? { issues: [{ message: `${password} cannot be locked`, path: ["isLocked"] }] } : { value };
});

export default machine({
  name: "logins",
  collections: { logins: collection<string, Login>({ value: Login }) },
  commands: {
    add: ({ logins }, password: string) => void logins.set("db", { password }),
    lock: ({ logins }) => void logins.set("db", { ...logins.get("db")!, isLocked: true }),
    crash: ({ logins }) => void BigInt(logins.get("db")!.password),
    refuse: (_, password: string) => {
      throw new Error(`${password} is taken`);
    },
    later: (_, password: string, { now, timers }) => void timers.schedule(now, "refuse", password),
    lockLater: (_, __, { now, timers }) => void timers.schedule(now, "lock"),
    growLater: (_, password: string, { now, timers }) => void timers.schedule(now, "grow", password),
    grow: ({ logins }, password: string) => void logins.set("long", { password: password.repeat(100_000) }),
    misuse: ({ logins }, what: string, { now, timers }) => {
      const login = logins.get("db")!;
      const password = login.password as never;
      if (what === "key") logins.set(login as never, login);
      if (what === "size") logins.set(password, { password: "é".repeat(1_100_000) });
      if (what === "limit") logins.scan({ limit: password });
      if (what === "reverse") logins.scan({ reverse: password });
      if (what === "option") logins.scan({ [login.password]: 1 });
      if (what === "time") timers.schedule(password, "lock");
      if (what === "call") timers.schedule(now, password);
    },
  },
  queries: {
    number: ({ logins }) => Number(BigInt(logins.get("db")!.password)),
    badKey: ({ logins }) => logins.get(logins.get("db") as never),
  },
});
