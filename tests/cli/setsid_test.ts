import { mayCallSetsid } from "../../src/cli/watch/scope.ts";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";

systemTest("mayCallSetsid finds setsid on a command line, unless it is in the background or not last", () => {
  for (const line of ["setsid x", "/usr/bin/setsid x", "env A=1 setsid x", "nice setsid x", "setsid x 2>&1 && y"]) {
    assert(mayCallSetsid(line.split(" ")) && mayCallSetsid(["sh", "-c", line]), line);
  }
  for (
    const line of [
      "x",
      "setsid x; y",
      "setsid x &",
      "setsid sh -c 'x; y' >log 2>&1 & z",
      "setsid -f x",
      "no-setsid",
      "setsid.sh",
    ]
  ) {
    assert(!mayCallSetsid(["sh", "-c", line]), line);
  }
}, { needs: ["sh"] });

systemTest("mayCallSetsid detects setsid in a script whose own process may call it, and opens no FIFO", () => {
  const file = Deno.makeTempFileSync();
  using _ = { [Symbol.dispose]: () => Deno.removeSync(file) };
  const scripts = {
    "exec nice \\\n  /usr/bin/setsid x": true,
    "#!/usr/bin/python3\nos.setsid()": true,
    "#!/usr/bin/python3\nos.setpgrp()": true,
    "#!/usr/bin/setsid /bin/sh": true,
    "#!/bin/sh\ntrue # see setsid(1)": false,
    "notes on setsid()": false,
    "exec 2>&1\nsetsid x": false,
    "(exec setsid x) &": false,
    "# exec setsid x": false,
    "\0 setsid()": false,
  };
  for (const [script, expected] of Object.entries(scripts)) {
    Deno.writeTextFileSync(file, script);
    for (const command of [[file], ["sh", "-e", file], ["sh", "-c", `exec ${file} x`]]) {
      assertEquals(mayCallSetsid(command), expected, script);
    }
  }
  Deno.removeSync(file);
  assert(new Deno.Command("mkfifo", { args: [file] }).outputSync().success);
  assert(!mayCallSetsid(["cat", file]));
}, { needs: ["sh", "mkfifo"] });
