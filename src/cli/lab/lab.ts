import { checkedUrl, credentialsOf } from "../../client/transport/https/credentials.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { integerInRange } from "../shared/arguments.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { abortOnStopSignal } from "../shared/signals.ts";
import { parseAttach } from "./live.ts";
import { loadExcerpts } from "./page.ts";
import { openBrowser, serveLab } from "./serving.ts";
import { buildSite, DEFAULT_FOLDER } from "./site.ts";

export const lab: Command = command({
  name: "lab",
  summary: "learn Multi-Paxos on a page in your browser, and break it",
  options: {
    "port N": "the local port to listen on (default: a free port)",
    "no-open": "print the address, but do not open a browser",
    "run TEXT": "show a run printed by `paxos sim`",
    "attach URL,...": "watch real nodes started with `paxos serve --http` (read-only)",
    "token-file FILE":
      "the token for --attach, which sees values if it may read all keys; the page then has a secret address, which you open yourself",
    "ca-file FILE": "the certificates to trust for --attach",
    starter: "print the starter file for your own strategy, and exit",
    build: "build the page into a folder for a web server, and exit",
    "out FOLDER": `with --build, the folder (default: ${DEFAULT_FOLDER}); your own files in it are never overwritten`,
    "url URL": "with --build, the public URL of the page, used for link previews",
  },
  help: [
    "The page has lessons, puzzles and a cluster to play with. It runs the real node code and connects only to this host. " +
    "For a course, --build makes a static site, which works under any path. Link or embed a lesson by the name that " +
    "the address bar shows, as in lab/#lesson-adoption.",
  ],
  examples: {
    "paxos lab": "open the page",
    "paxos lab --port 8000 --no-open": "then open http://127.0.0.1:8000/",
    "paxos lab --attach http://127.0.0.1:9001,http://127.0.0.1:9002": "watch two nodes of a real cluster",
    "paxos lab --build --out public/lab": "then upload that folder",
    "paxos lab --starter > my_strategy.ts": "then complete it, and test it with `paxos sim`",
  },
}, async (given, terminal) => {
  const port = given.port === undefined ? 0 : integerInRange("--port", given.port, 1, 65_535);
  const attached = given.attach === undefined ? [] : parseAttach(given.attach);
  const { "token-file": tokenFile, "ca-file": caFile } = given;
  if ((tokenFile ?? caFile) !== undefined && attached.length === 0) {
    throw new UsageError("--token-file and --ca-file need --attach");
  }
  const isPrivate = tokenFile !== undefined;
  const credentials = await credentialsOf({ urls: isPrivate ? attached.map(checkedUrl) : attached, tokenFile, caFile });
  const access = { ...credentials, isPrivate, warn: (text: string) => terminal.note(text) };
  const run = given.run === undefined ? null : parseRun(given.run);
  const published = given.url === undefined ? null : parseUrl(given.url);
  if (published !== null && !given.build) {
    throw new UsageError("--url needs --build: it is the address of the built page");
  }
  if (given.out !== undefined && !given.build) {
    throw new UsageError("--out needs --build: it is the folder for the built page");
  }
  if (given.out === "") throw new UsageError("--out is empty: name a folder, as in --out public/lab");
  if (given.starter) {
    const { starter } = await loadExcerpts();
    for (const line of starter![0]!.text.trimEnd().split(/\r?\n/)) terminal.print(line);
    return EXIT.done;
  }
  if (given.build) {
    terminal.print(`made ${await buildSite(given.out ?? DEFAULT_FOLDER, published)}`);
    return EXIT.done;
  }
  const { url, close } = await serveLab(port, attached, access);
  const address = run === null ? url : `${url}#run=${run}`;
  // Listen for signals before the address is printed, because a reader may interrupt the lab at once.
  using stop = abortOnStopSignal();
  terminal.print(`the lab is at ${address} (Ctrl+C ends it)`);
  // Other users can read the browser's command line.
  if (terminal.isInteractive && !given["no-open"] && !isPrivate) {
    openBrowser(attached.length > 0 ? `${url}#live` : address);
  }
  await new Promise((resolve) => stop.signal.addEventListener("abort", resolve));
  await close();
  return EXIT.done;
});

function parseRun(text: string): string {
  if (/^[\w-]+$/.test(text)) return text;
  throw new UsageError(`--run is ${JSON.stringify(text)}: copy the whole command that \`paxos sim\` prints`);
}

function parseUrl(text: string): string {
  const url = URL.parse(text);
  if (url !== null && /^https?:$/.test(url.protocol) && url.search === "" && url.hash === "") {
    return url.href.endsWith("/") ? url.href : `${url.href}/`;
  }
  throw new UsageError(
    `--url is ${JSON.stringify(text)}: use the address of the folder, as in https://example.org/lab/`,
  );
}
