// Reads the lists of planted bugs in props/planted, which are called the corpus, and applies a bug's edits to the
// sources.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { readSource, valueOf } from '../../service/parsing/source-text.js';
import { issueMessage, unknownFieldMessage } from '../../service/parsing/issue-message.js';
import { UsageError } from '../../terminal/usage-error.js';

const edit = z.strictObject({
  /** The source file, relative to the project root. */
  file: z.string().regex(/^(runtime|protocols|scheduler|service|tasks|sim|props|testing)\/[A-Za-z0-9_./-]+\.ts$/),
  /** A string that occurs exactly once in the file. */
  find: z.string().min(1),
  replace: z.string(),
});

const common = {
  /** The bug's name, unique among all listed bugs. */
  name: z.string().regex(/^[a-z0-9-]{3,80}$/),
  /** Where such a bug has been seen, or which rule it breaks. */
  source: z.string().min(1),
};
/** Most bugs are injected with a single text replacement. */
const oneEdit = { ...common, ...edit.shape };
/** A bug that needs several replacements, in one or more files. They are applied in order. */
const severalEdits = { ...common, edits: z.array(edit).min(1).max(100) };

/** The fields of a bug that a hunt must find. */
const hunted = {
  /** The property that must fail. */
  expects: z.string().min(1),
  /** The built-in scenario to simulate when searching for the bug. */
  scenario: z.string().min(1),
  /** The seed that last found the bug. It is tried first. */
  foundAt: z.int().min(1).optional(),
  /** The number of faults in the smallest known plan that triggers the bug. */
  leastFaults: z.int().min(0).max(1000).optional(),
};

/** The fields of a bug that a test must find. */
const tested = {
  /** A substring of the full name of the test that must fail. */
  expects: z.string().min(1),
  /** The test file, relative to the project root. */
  test: z.string().regex(/^[a-z]+\/[A-Za-z0-9_./-]+\.test\.ts$/),
};

const plantedBug = [z.strictObject({ ...oneEdit, ...hunted }), z.strictObject({ ...severalEdits, ...hunted })] as const;
const testedBug = [z.strictObject({ ...oneEdit, ...tested }), z.strictObject({ ...severalEdits, ...tested })] as const;

const FILE_BYTES_MAX = 4 * 1024 * 1024;

/** Describes the patterns above in error messages. */
const FORMS: Readonly<Record<string, string>> = {
  name: '3 to 80 lowercase letters, digits and "-"',
  file: 'a .ts file under runtime, protocols, scheduler, service, tasks, sim, props or testing, relative to the project root',
  test: 'a .test.ts file, relative to the project root',
};

export type Edit = z.infer<typeof edit>;

/** A bug, described as the source replacements that introduce it. */
export type Mutation = Readonly<z.infer<z.ZodObject<typeof oneEdit>> | z.infer<z.ZodObject<typeof severalEdits>>>;

/** A bug in the product, and the property that must catch it. */
export type PlantedBug = z.infer<(typeof plantedBug)[number]>;

export type TestedBug = z.infer<(typeof testedBug)[number]>;

/** Returns a bug's replacements in order. */
export function editsOf(mutation: Mutation): readonly Edit[] {
  return 'edits' in mutation ? mutation.edits : [mutation];
}

/** Reads files that list bugs to inject. A validation error names the file and the entry. */
export function readCorpus(files: readonly string[]): readonly PlantedBug[] {
  return readEntries(files, plantedBug);
}

/** Like `readCorpus`, for bugs that a test must catch. */
export function readTestedCorpus(files: readonly string[]): readonly TestedBug[] {
  return readEntries(files, testedBug);
}

/** A schema for an entry, with access to its field names. */
type Form<T> = z.ZodType<T> & { readonly shape: Readonly<Record<string, unknown>> };
/** The schemas for an entry with one edit, and for one with several. */
type Forms<One, Several> = readonly [Form<One>, Form<Several>];

function readEntries<One extends Mutation, Several extends Mutation>(
  files: readonly string[],
  forms: Forms<One, Several>,
): readonly (One | Several)[] {
  const bugs = files.flatMap((file) => readCorpusFile(file, forms));
  const names = new Set<string>();
  for (const { name } of bugs) {
    if (names.has(name)) throw new UsageError(`the corpus has two planted bugs named ${name}. Names must be unique.`);
    names.add(name);
  }
  return bugs;
}

function readCorpusFile<One, Several>(file: string, forms: Forms<One, Several>): readonly (One | Several)[] {
  const data = valueOf(file, readSource(file, FILE_BYTES_MAX));
  const [single, several] = forms;
  if (!Array.isArray(data)) {
    const fields = Object.keys(single.shape).filter((name) => name !== 'leastFaults' && name !== 'foundAt');
    throw new UsageError(`${file}: expected a list of bugs, [{ ${fields.join(', ')} }]`);
  }
  if (data.length === 0) throw new UsageError(`${file} contains no bugs. Add at least one.`);
  return data.map((entry: unknown, index) => {
    const form = typeof entry === 'object' && entry !== null && 'edits' in entry ? several : single;
    const parsed = form.safeParse(entry);
    if (parsed.success) return parsed.data;
    const [issue] = parsed.error.issues;
    if (issue === undefined) throw new TypeError('a failed parse must have an issue');
    throw new UsageError(`${file}: ${describeEntryError(issue, index, entry, Object.keys(form.shape))}`);
  });
}

/** Formats a validation error with the entry's index, the field and the expected form. */
function describeEntryError(issue: z.core.$ZodIssue, index: number, entry: unknown, fields: readonly string[]): string {
  const { path } = issue;
  const place = [`entry ${index}`, ...path.map(String)].join(': ');
  if (issue.code === 'unrecognized_keys') {
    const known = path.length === 0 ? fields : Object.keys(edit.shape);
    return `${place}: ${unknownFieldMessage(String(issue.keys[0]), known)}`;
  }
  const found = path.reduce<unknown>((whole, part) => (whole as Readonly<Record<PropertyKey, unknown>>)[part], entry);
  return `${place}: ${issueMessage(issue, { found, form: FORMS[String(path.at(-1))] })}`;
}

const SIMULATOR_CORPUS = 'simulator.json';

/** Returns the path of the file that lists the bugs to inject into the simulator. */
export function simulatorCorpusUnder(projectRoot: string): string {
  return join(projectRoot, 'props/planted', SIMULATOR_CORPUS);
}

/** Returns the paths of the files that list fixed bugs. A saved run or a test must catch these, instead of a hunt. */
export function regressionCorporaUnder(projectRoot: string): { readonly replayed: string; readonly tested: string } {
  const folder = join(projectRoot, 'props/planted/fixed');
  return { replayed: join(folder, 'replayed.json'), tested: join(folder, 'tested.json') };
}

/** Returns the paths of the files that list the bugs to inject into the product. */
export function corpusFilesUnder(projectRoot: string): readonly string[] {
  const folder = join(projectRoot, 'props/planted');
  return readdirSync(folder)
    .filter((name) => name.endsWith('.json') && name !== SIMULATOR_CORPUS)
    .sort()
    .map((name) => join(folder, name));
}

/**
 * Applies a bug's edits in memory. Returns the new contents of each changed file, keyed by path. `read` returns a
 * file's original contents.
 */
export function plant(bug: Mutation, read: (file: string) => string): ReadonlyMap<string, string> {
  const planted = new Map<string, string>();
  for (const { file, find, replace } of editsOf(bug)) {
    const text = planted.get(file) ?? read(file);
    const first = text.indexOf(find);
    if (first < 0)
      throw new UsageError(`planted bug ${bug.name}: ${file} no longer contains the "find" string. Update the entry.`);
    if (text.indexOf(find, first + 1) >= 0) {
      throw new UsageError(
        `planted bug ${bug.name}: the "find" string occurs more than once in ${file}. Make it longer.`,
      );
    }
    planted.set(file, text.slice(0, first) + replace + text.slice(first + find.length));
  }
  return planted;
}
