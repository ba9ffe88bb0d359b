// Makes every small change of a few kinds to an answer. Patterns suffice, because the answers are short and formatted.

export interface Mutant {
  /**
   * The function and the change, such as "start: `+` to `-`". It has no line number, so that other edits keep it valid.
   */
  readonly name: string;
  readonly source: string;
}

/** Each word is replaced with every other one of its group. */
const CONFUSIONS = [
  [" < ", " <= ", " > ", " >= "],
  [" === ", " !== "],
  [" && ", " || "],
  [" + ", " - "],
  [" * ", " / "],
  ["true", "false"],
  ["Math.min", "Math.max"],
  [".promisedId", ".acceptedId"],
  ["this.env.now()", "entry.proposedAtMs"],
  ["this.peers", "this.voters"],
];

const OPERAND = String.raw`(?!new )!?[\w.#]+(?:\(\w*\))?(?: (?:[!=]==|[<>]=?) [\w.#"]+)?`;

/** What to replace, and with what. */
const OPERATORS: readonly (readonly [RegExp, (text: string) => readonly string[]])[] = [
  ...CONFUSIONS.map((words) =>
    [
      new RegExp(words.map(RegExp.escape).join("|"), "g"),
      (text: string) => words.filter((word) => word !== text),
    ] as const
  ),
  // Statements, conditions and their operands.
  [/(?<=^ +)(?!const |return |#|if |else )[\w[].*;/g, () => [""]],
  [/(?<=if \().*?(?=\) (?:return|this|\{))/g, () => ["true", "false"]],
  [new RegExp(String.raw`(?<=if \(| \(|return )${OPERAND} (?:&&|\|\|) `, "g"), () => [""]],
  [new RegExp(String.raw` (?:&&|\|\||\?\?) ${OPERAND}`, "g"), () => [""]],
  [/!(?=\w)|-(?=Infinity)|(?<== )[\w.]+ = /g, () => [""]],
  [/ \?\? /g, () => [" || "]],
  // Values.
  [
    /(?<![\w.])\d+(?:\.\d+)?/g,
    (text) => text === "0" ? ["1", "-1"] : ["0", `${Number(text) / 2}`, `${Number(text) * 2}`],
  ],
  [/(?<=[+,] )[A-Z]+_MS(?=[);])/g, () => ["0"]],
  [/(?<=\+ )(?:LEASE|MASTER)_MS/g, (text) => [`0.99 * ${text}`, `1.01 * ${text}`]],
  [/this\.env\.random\(\)/g, () => ["0.5"]],
  [/(?<=: )memory\.\w+/g, () => ["null"]],
  [/this\.quorumSize/g, (text) => ["2", `${text} - 1`, `${text} + 1`]],
  [/(?<=add\()from/g, () => ["{ from }", "proposalId.node"]],
  [/(?<= of )[\w.]+(?:\(\))?/g, (text) => [`[...${text}].slice(1)`, `[...${text}].slice(0, 1)`]],
  // IDs: swapped, or with one of their two fields ignored.
  [/(?<=compareProposalIds\()[^()]+/g, (text) => [text.split(", ").reverse().join(", ")]],
  [
    /(?:compare|same|format)ProposalIds?(?=\()/g,
    (text) => [`ignoring("node", ${text})`, `ignoring("number", ${text})`],
  ],
];

const IGNORING = "const ignoring = (field, use) => (...ids) => use(...ids.map((id) => id && { ...id, [field]: 0 }));";

export function mutantsOf(source: string): Mutant[] {
  const lines = source.split("\n");
  const mutants = [] as Mutant[];
  const counts = new Map<string, number>();
  let place = "top";
  for (const [number, line] of lines.entries()) {
    place = /^ *(?:\w+ )*(#?\w+)\(.*\{$/.exec(line)?.[1] ?? place;
    const code = line.replace(/\/\/.*/, "");
    const scope = /^(?:const | +(?=#))(#?\w+) =/.exec(code)?.[1] ?? place;
    for (const [pattern, replacements] of OPERATORS) {
      for (const { 0: text, index } of code.matchAll(pattern)) {
        for (const replacement of replacements(text)) {
          const name = `${scope}: ${
            replacement === "" ? `no \`${text.trim()}\`` : `\`${text.trim()}\` to \`${replacement.trim()}\``
          }`;
          const count = counts.set(name, (counts.get(name) ?? 0) + 1).get(name)!;
          const changed = code.slice(0, index) + replacement + code.slice(index + text.length);
          mutants.push({
            name: count === 1 ? name : `${name} (${count})`,
            source: lines.with(number, changed).join("\n") + IGNORING,
          });
        }
      }
    }
  }
  return mutants;
}
