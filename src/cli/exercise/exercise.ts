import { COMBINED_GOALS, type Exercise, EXERCISES } from "../../learn/exercises/catalog.ts";
import { type Goal, MAX_SEED } from "../../learn/exercises/goal.ts";
import { ConfigurationError, UsageError } from "../../system/platform/errors.ts";
import { integerInRange } from "../shared/arguments.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { quoted, withProgramName } from "../shared/self.ts";
import type { Terminal } from "../shared/terminal.ts";
import {
  answerDirectory,
  answerPath,
  DIRECTORY,
  exists,
  findExercise,
  loadAnswer,
  loadAnswers,
  starterOf,
  writeFile,
} from "./files.ts";
import { writeProject } from "./project.ts";
import { describeMistakes } from "./mistakes.ts";
import { gradeAsJson, printResults } from "./report.ts";
import { gradeGoals } from "./verdict.ts";

const ALL = "all";

const main = command({
  name: "exercise",
  summary: "write Multi-Paxos yourself, one strategy at a time",
  parameters: ["EXERCISE?", "FILE?"],
  options: {
    ...DIRECTORY,
    "goal NAME": "grade only this goal",
    "seed N": "add random runs from this seed to the usual ones",
    json: "print the verdict as one JSON object",
    lab: "open the story of a failure in the lab",
    starter: "print the starter file, and exit",
  },
  help: [
    "Without EXERCISE, lists the exercises. With a number or a name, writes its starter file, or grades the file " +
    "if it exists. `all` grades your answers together. Types are not checked, and what you print with console.log " +
    "appears in the story of a failure. To start over, delete the file. --json and --seed never write a starter file.",
    "Exits with code 1 if a goal is missed, and with 2 if the file has a mistake such as a thrown error, or a goal takes over 30 s of CPU time.",
  ],
  examples: {
    "paxos exercise 1": "write the first starter file; the next time, grade it",
    "paxos exercise 2 --goal finishes --lab": "step through that failure in the browser",
    "paxos exercise 2 ada.ts --seed 7 --json": "grade a submission with a seed of your own",
    "paxos exercise serve A": "run your answers as a real node",
  },
}, async (given, terminal) => {
  const { EXERCISE: word, FILE: file, dir } = given;
  const say = (line: string) => terminal.print(escapeForTerminal(withProgramName(line)));
  const suffix = dir === undefined ? "" : ` --dir ${quoted(dir)}`;
  if (dir === "") throw new UsageError("--dir is empty: name a folder");
  const seed = given.seed === undefined ? undefined : integerInRange("--seed", given.seed, 0, MAX_SEED);
  // Writing a starter file exits with code 0, which a teacher's script would take for a pass.
  const mustGrade = given.json || seed !== undefined;
  if (given.json && (given.lab || given.starter)) {
    throw new UsageError("--json only grades: leave out --lab and --starter");
  }
  if (word === undefined || word === ALL) {
    if (given.starter || file !== undefined) {
      throw new UsageError(`--starter and FILE need one exercise, from 1 to ${EXERCISES.length}`);
    }
    if (word === undefined && mustGrade) throw new UsageError(`--json and --seed need an exercise, or ${ALL}`);
    if (word === undefined) return list(dir, suffix, terminal);
  }
  const exercise = word === ALL ? null : findExercise(word);
  const goals = selectGoals(exercise?.goals ?? COMBINED_GOALS, given.goal);
  const path = exercise && (file ?? answerPath(dir, exercise));
  if (exercise !== null && given.starter) {
    terminal.print(await starterOf(exercise), "");
    return EXIT.done;
  }
  if (exercise !== null && file === undefined && !mustGrade && !exists(path!)) {
    writeFile(path!, await starterOf(exercise), { createNew: true });
    say(`Wrote ${path}. It explains the task, and lists the goals.`);
    (await writeProject(answerDirectory(dir))).forEach(say);
    say(`Edit it, then grade it: paxos exercise ${exercise.number}${suffix}`);
    return EXIT.done;
  }

  const load = async () => {
    const answers = exercise === null ? await loadAnswers(dir) : [await loadAnswer(exercise, path!)];
    if (answers.length > 0) return answers;
    throw new ConfigurationError(`There are no answers yet. Begin with: paxos exercise 1${suffix}`);
  };
  const paths = path === null ? EXERCISES.map((one) => answerPath(dir, one)) : [path];
  const files = paths.filter(exists);
  const missing = paths.filter((one) => !exists(one));
  if (given.json) {
    return await gradeAsJson({ exercise: exercise?.name ?? ALL, files, missing, goals, seed, load }, terminal);
  }
  const answers = await load();
  const title = exercise === null ? "Your answers together" : `Exercise ${exercise.number}, ${exercise.name}`;
  say(`${title}: ${files.join(", ")}`);
  if (missing.length > 0) say(`Shipped parts stand in for ${missing.join(", ")}`);
  terminal.print("");
  const { missed, story, error } = printResults(gradeGoals(title, goals, answers, seed), terminal);
  for (const mistake of story === null ? [] : answers.flatMap(describeMistakes)) {
    terminal.print(escapeForTerminal(`Check ${mistake}`));
  }
  if (story !== null && given.lab) {
    const [{ lab }, { encodeStory }] = await Promise.all([import("../lab/lab.ts"), import("../../learn/lab/link.ts")]);
    await lab.run(["--run", await encodeStory(story)], terminal);
  }
  if (error !== null) throw error;
  const again = `paxos exercise ${word}${file === undefined ? "" : ` ${quoted(file)}`}${suffix}` +
    (seed === undefined ? "" : ` --seed ${seed}`);
  if (missed.length > 0) {
    const first = given.goal === undefined ? "" : ` --goal ${quoted(missed[0]!.name)}`;
    if (!given.lab) say(`To step through this run in the lab: ${again}${first} --lab`);
    if (missed.length > 1) say(`For the story of another goal: ${again} --goal ${quoted(missed[1]!.name)}`);
    return EXIT.no;
  }
  terminal.print("");
  if (given.goal !== undefined) say(`This goal is met. To grade all goals: ${again}`);
  else say(`All goals are met. ${nextStep(exercise)}${suffix}`);
  return EXIT.done;
});

export const exercise: Command = {
  ...main,
  subcommands: {
    serve: () => import("./cluster.ts").then(({ serve }) => serve),
    propose: () => import("./cluster.ts").then(({ propose }) => propose),
  },
};

function list(directory: string | undefined, suffix: string, terminal: Terminal): number {
  const unopened = EXERCISES.find((one) => !exists(answerPath(directory, one)));
  for (const one of EXERCISES) {
    const path = answerPath(directory, one);
    const line = `${one.number}  ${one.name.padEnd(15)}  ${one.summary.padEnd(40)}  ${exists(path) ? path : ""}`;
    terminal.print(escapeForTerminal(line.trimEnd()));
  }
  const advice = unopened === undefined
    ? `To grade your answers together: paxos exercise ${ALL}`
    : `To write a starter file: paxos exercise ${unopened.number}`;
  terminal.print(`\n${escapeForTerminal(withProgramName(advice + suffix))}`);
  return EXIT.done;
}

/**
 * Returns the goals whose names begin with `name`, so that the user need not quote a whole name. Without a name,
 * returns all.
 */
function selectGoals(goals: readonly Goal[], name: string | undefined): readonly Goal[] {
  const selected = goals.filter((goal) => name === undefined || (name !== "" && goal.name.startsWith(name)));
  if (selected.length > 0) return selected;
  throw new UsageError(`--goal is ${JSON.stringify(name)}: use one of ${goals.map((goal) => goal.name).join(", ")}`);
}

function nextStep(done: Exercise | null): string {
  if (done === null) return "Run them as nodes A, B and C: paxos exercise serve A";
  return `Next: paxos exercise ${done.number === EXERCISES.length ? ALL : done.number + 1}`;
}
