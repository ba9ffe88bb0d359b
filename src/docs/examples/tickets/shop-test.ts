import assert from "node:assert/strict";
import { test } from "node:test";
import { claimActions, setTime } from "@paxos/client/machine";
import { runNode } from "@paxos/client/server";
import { createApp } from "./app.ts";
import Shop from "./shop.ts";

const ann = {
  token: crypto.randomUUID(),
  name: "Ann",
  email: "ann@example.com",
};
const bob = {
  token: crypto.randomUUID(),
  name: "Bob",
  email: "bob@example.com",
};

test("a hold expires after a minute", () => {
  const shop = new Shop();
  shop.do("hold", { seat: "A1", token: ann.token });
  assert.throws(() => shop.do("hold", { seat: "A1", token: bob.token }), {
    data: { code: "taken", seat: "A1" },
  });
  setTime(shop, 60_000);
  shop.do("hold", { seat: "A1", token: bob.token });
  assert.throws(() => shop.do("buy", { seats: ["A1"], ...ann }), {
    data: { code: "not_held", seat: "A1" },
  });
});

test("an order is confirmed once its mail is sent", () => {
  const shop = new Shop();
  shop.do("hold", { seat: "A1", token: ann.token });
  shop.do("buy", { seats: ["A1"], ...ann });
  const [mail] = claimActions(shop, "sendMail");
  assert.equal(shop.ask("orders", ann.email)[0].confirmed, false);
  mail.finish(["confirmMail", mail.argument.id]);
  assert.equal(shop.ask("orders", ann.email)[0].confirmed, true);
});

test("only the holder can buy a seat, and a repeated purchase gets the same order", async (t) => {
  const node = await runNode({ machine: Shop, temporary: true });
  t.after(() => node.stop());
  const app = createApp(node, t.signal);
  const post = (path: string, body: object, key = crypto.randomUUID()) =>
    app.request(path, {
      method: "POST",
      body: JSON.stringify(body),
      headers: { "Idempotency-Key": key },
    });

  assert.equal(
    (await post("/hold", { seat: "Z9", token: ann.token })).status,
    400,
  );
  assert.equal(
    (await post("/hold", { seat: "Z".repeat(10_000), token: ann.token }))
      .status,
    413,
  );
  assert.equal(
    (await post("/hold", { seat: "A1", token: ann.token })).status,
    200,
  );
  assert.equal(
    (await post("/release", { seat: "A1", token: bob.token })).status,
    409,
  );
  assert.equal((await post("/buy", { seats: ["A1"], ...bob })).status, 409);
  assert.equal(
    (await post("/buy", { seats: ["A1", "A1"], ...ann })).status,
    400,
  );

  const key = crypto.randomUUID();
  const first = await post("/buy", { seats: ["A1"], ...ann }, key);
  const second = await post("/buy", { seats: ["A1"], ...ann }, key);
  assert.equal(first.status, 200);
  assert.deepEqual(await second.json(), await first.json());
});
