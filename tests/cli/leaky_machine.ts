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
  },
  queries: {
    number: ({ logins }) => Number(BigInt(logins.get("db")!.password)),
  },
});
