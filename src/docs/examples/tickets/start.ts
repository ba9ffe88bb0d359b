// Runs the three processes in one terminal. In production, a supervisor runs main.ts on each host instead.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

const PORTS: Record<string, string> = { A: "8001", B: "8002", C: "8003" };
const ORIGINS = ["127.0.0.1", "localhost"].flatMap((host) => Object.values(PORTS).map((p) => `http://${host}:${p}`));

function start(name: string) {
  const child = spawn(process.execPath, ["main.ts", name, PORTS[name], ...ORIGINS]);
  const print = (line: string) => console.log(`${name}: ${line}`);
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on("line", print);
  const ended = once(child, "close").then(([code, signal]) => print(`ended with ${signal ?? `code ${code}`}`));
  return function stop(signal: NodeJS.Signals) {
    child.kill(signal);
    return ended;
  };
}

const stops = new Map(Object.keys(PORTS).map((name) => [name, start(name)]));
let isQuitting = false;

async function quit() {
  isQuitting = true;
  await Promise.all(stops.values().map((stop) => stop("SIGTERM")));
  process.exit();
}
process.on("SIGINT", quit).on("SIGTERM", quit);

const HELP = 'Type "kill A" for a crash, or "restart A" to run the current files. Ctrl+C stops all three.';
console.log(HELP);
for await (const line of createInterface({ input: process.stdin })) {
  const [action, name] = line.trim().split(/ +/);
  const stop = stops.get(name);
  if (stop && action === "kill") await stop("SIGKILL");
  else if (stop && action === "restart") {
    await stop("SIGTERM");
    if (!isQuitting) stops.set(name, start(name));
  } else console.log(HELP);
}
