// The project's own rules for `deno lint`. `deno lint --fix` wraps the comments.
import configuration from "../../../deno.json" with { type: "json" };
import { wrapped } from "./wrap.ts";

const WIDTH = configuration.fmt.lineWidth;

/** Returns the text between the start of the line and this offset. */
function lineBefore(source: string, offset: number): string {
  return source.slice(source.lastIndexOf("\n", offset) + 1, offset);
}

/** Returns the comments of a file. Consecutive lines of `//` count as one. */
function commentRanges({ sourceCode }: Deno.lint.RuleContext): Deno.lint.Range[] {
  const { text } = sourceCode;
  const ranges: Deno.lint.Range[] = [];
  let isOpen = false;
  for (const { type, range: [start, end] } of sourceCode.getAllComments()) {
    const isWholeLine = type === "Line" && lineBefore(text, start).trim() === "" && !text.startsWith("///", start);
    if (isOpen && isWholeLine && /^\n *$/.test(text.slice(ranges.at(-1)![1], start))) ranges.at(-1)![1] = end;
    else ranges.push([start, end]);
    isOpen = isWholeLine;
  }
  return ranges;
}

function wrappedComment(comment: string, indent: string): string {
  const width = WIDTH - indent.length - "// ".length;
  if (comment.startsWith("//")) {
    const lines = comment.split("\n").map((line) => line.replace(/^ *\/\/ ?/, ""));
    return wrapped(lines, width).map((line) => `// ${line}`.trimEnd()).join(`\n${indent}`);
  }
  const [, opening, body] = /^(\/\*\*?)\s?(.*?)\s*\*\/$/s.exec(comment)!;
  const lines = body!.split("\n").map((line) => line.replace(/^ +\* ?/, ""));
  return [opening, ...wrapped(lines, width).map((line) => ` * ${line}`.trimEnd()), " */"].join(`\n${indent}`);
}

const commentWidth: Deno.lint.Rule = {
  create: (context) => ({
    Program() {
      const { text } = context.sourceCode;
      for (const range of commentRanges(context)) {
        const before = lineBefore(text, range[0]);
        const comment = text.slice(...range);
        if (`${before}${comment}`.split("\n").every((line) => line.length <= WIDTH)) continue;
        const repaired = before.trim() === "" ? wrappedComment(comment, before) : comment;
        context.report({
          range,
          message: `This comment is wider than ${WIDTH} columns`,
          hint: repaired === comment ? "Break it, or move it to a line of its own" : "Run deno lint --fix",
          ...(repaired !== comment && { fix: (fixer) => fixer.replaceTextRange(range, repaired) }),
        });
      }
    },
  }),
};

const singleDeclaration: Deno.lint.Rule = {
  create: (context) => ({
    VariableDeclarator(node) {
      const value = node.init?.type === "TSAsExpression" ? node.init.expression : node.init;
      if (node.id.type !== "ArrayPattern" || value?.type !== "ArrayExpression") return;
      if (value.elements.some((element) => element?.type === "SpreadElement")) return;
      context.report({ node, message: "This array only pairs names with values", hint: "Declare each name singly" });
    },
  }),
};

const singleImport: Deno.lint.Rule = {
  create(context) {
    const imported = new Set<string>();
    return {
      ImportDeclaration(node) {
        const { value } = node.source;
        if (imported.has(value)) {
          context.report({ node, message: `${value} is imported twice`, hint: "Merge the imports" });
        }
        imported.add(value);
      },
    };
  },
};

export default {
  name: "paxos",
  rules: { "comment-width": commentWidth, "single-declaration": singleDeclaration, "single-import": singleImport },
} satisfies Deno.lint.Plugin;
