import { orUndefined } from '../../../runtime/assert.js';
import { isPlain, type Plain } from '../../../runtime/schema/data.js';
import { DistinctStrings } from '../../../sim/checkers/histories/distinct-strings.js';
import { EdnValues } from '../../../sim/checkers/histories/edn-values.js';
import { parseExactJson } from '../../../sim/checkers/histories/exact-json.js';
import { EdnReader } from '../../../sim/checkers/histories/index.js';
import { MODELS, type AnyModel, type Model } from '../../../sim/checkers/linearizability/index.js';
import { WORKLOADS } from '../../../sim/checkers/transactions/index.js';
import { BadInputError } from '../../../sim/artifact/bad-input.js';
import { loadUserModule } from '../../../sim/loading/user-module.js';
import { UsageError } from '../../../terminal/usage-error.js';

/** Creates the model, given the initial value that the history declares, if any. */
export type ModelMaker = (initialOfHistory: Plain | undefined) => AnyModel;

const LOOKS_LIKE_FILE = /[./\\]/;
const NEEDED = ['initial', 'step', 'stateKey'] as const;

/**
 * Loads the model named on the command line or in a history.
 * @throws UsageError or BadInputError if the name is unknown or a custom model is invalid.
 */
export async function chooseModel(name: string, initialText: string | undefined): Promise<ModelMaker> {
  const initial = initialText === undefined ? undefined : parseInitial(initialText);
  const known = Object.hasOwn(MODELS, name) ? MODELS[name] : undefined;
  if (known !== undefined) {
    if (initial !== undefined && !known.hasInitial) throw new UsageError(`--initial: a ${name} has no initial value`);
    return (ofHistory) => known.make(initial ?? ofHistory);
  }
  if (!LOOKS_LIKE_FILE.test(name)) {
    throw new UsageError(
      `unknown model ${JSON.stringify(name)}. Use a file such as ./my-model.ts, or one of the ${knownModels()}`,
    );
  }
  if (initial !== undefined)
    throw new UsageError('--initial only applies to built-in models. A custom model defines its own initial state.');
  const model = await ownModel(name);
  return () => model;
}

export function knownModels(): string {
  return `built-in models: ${[...Object.keys(MODELS), ...WORKLOADS].join(', ')}`;
}

/** Jepsen values that JSON cannot express are written in EDN, such as `#{1 2}` or `{:x 0}`. */
const LOOKS_LIKE_EDN = /^\s*(?:[#:\\(^]|[[{]\s*[^\s"])/;

/** Parses the value of `--initial` as JSON or EDN. Throws `UsageError` if it is neither. */
export function parseInitial(text: string): Plain {
  let value: unknown;
  try {
    value = parseExactJson(text, new DistinctStrings());
  } catch {
    const value = LOOKS_LIKE_EDN.test(text) ? parseEdn(text) : undefined;
    if (value !== undefined) return value;
    throw new UsageError(`--initial ${text} is not valid JSON or EDN. Examples: 0, null, '"text"', '{"x":0}'`);
  }
  if (isPlain(value)) return value;
  throw new UsageError(`--initial ${text} contains a string that is not well-formed Unicode`);
}

function parseEdn(text: string): Plain | undefined {
  const reader = new EdnReader(text, '--initial', 1, new EdnValues());
  return orUndefined(() => {
    const value = reader.read();
    return reader.hasNext() ? undefined : value;
  });
}

async function ownModel(name: string): Promise<AnyModel> {
  const hash = name.lastIndexOf('#');
  const file = hash < 0 ? name : name.slice(0, hash);
  const { exports } = await loadUserModule(file, 'a model');
  const chosen = hash < 0 ? chooseExport(file, exports) : name.slice(hash + 1);
  const problem = validateModel(exports[chosen]);
  if (problem !== undefined) throw new BadInputError(`${file}: export ${chosen}: ${problem}`);
  return exports[chosen] as Model<unknown>;
}

function chooseExport(file: string, exports: Readonly<Record<string, unknown>>): string {
  const models = Object.keys(exports).filter((name) => validateModel(exports[name]) === undefined);
  if (models.includes('default')) return 'default';
  const [only] = models;
  if (only !== undefined && models.length === 1) return only;
  if (models.length > 1)
    throw new BadInputError(
      `${file} exports several models: ${models.join(', ')}. Choose one, as in ${file}#${String(only)}`,
    );
  const [name] = Object.keys(exports);
  const why = name === undefined ? 'it exports nothing' : `${name}: ${String(validateModel(exports[name]))}`;
  throw new BadInputError(`${file} does not export a model (${why}). See docs/simulation/checking.md for an example.`);
}

function validateModel(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null) return 'not an object';
  const fields = value as Readonly<Record<string, unknown>>;
  const missing = NEEDED.filter((name) => typeof fields[name] !== 'function');
  if (missing.length > 0) return `a model needs the function${missing.length > 1 ? 's' : ''} ${missing.join(', ')}`;
  return typeof fields['name'] === 'string' ? undefined : 'a model needs a string "name"';
}
