import { z } from 'zod';
import { parseSource, readTextFile, valueOf, type Path } from '../parsing/source-text.js';
import { FileFaultsError, WHOLE_FILE } from '../parsing/yaml-text.js';

const MAX_FILE_BYTES = 256 * 1024;

type Setting = { readonly path: readonly string[]; readonly type: z.core.$ZodType };
type Fields = Record<string, unknown>;

/** The settings of a configuration as environment variables: `http.tokenFile` is `ORRERY_HTTP_TOKEN_FILE`. */
export class EnvironmentSettings {
  /** A group such as `http` comes before its fields. */
  readonly #settings: ReadonlyMap<string, Setting>;

  constructor(schema: z.ZodObject) {
    this.#settings = new Map(settingsIn(schema, []).map((setting) => [variableOf(setting.path), setting]));
  }

  /** Returns the values as a file would have them. Throws FileFaultsError. */
  read(): Fields {
    const node = this.#textOf('ORRERY_NODE') ?? '';
    const values: Fields = { coordinator: 'raft' };
    for (const [variable, { path, type }] of this.#settings) {
      const text = this.#textOf(variable)?.replaceAll('{node}', () => node);
      if (text !== undefined) groupOf(values, path)[path.at(-1)!] = parseValue(variable, text, type);
    }
    if (!isGroup(values['peers'])) return values;
    // All members can share one list of addresses.
    const { [node]: listen, ...peers } = values['peers'];
    return { listen, ...values, peers };
  }

  /** The `ORRERY_` variables that are set, but are not settings. */
  unknown(): readonly string[] {
    const isKnown = (name: string): boolean =>
      this.#settings.has(name) || this.#settings.has(name.replace(/_FILE$/, ''));
    return Object.keys(process.env).filter((name) => name.startsWith('ORRERY_') && !isKnown(name));
  }

  /** Names the variable that holds the value at `path`, and the place within that value. */
  errorAt(path: Path, message: string): FileFaultsError['faults'][number] {
    const length = path.findLastIndex((_, at) => this.#settings.has(variableOf(path.slice(0, at + 1)))) + 1;
    return { file: variableOf(path.slice(0, length)), ...WHOLE_FILE, field: path.slice(length).join('.'), message };
  }

  /** An empty variable counts as not set. */
  #textOf(variable: string): string | undefined {
    const text = process.env[variable] || undefined;
    const indirect = `${variable}_FILE`;
    const file = this.#settings.has(indirect) ? undefined : process.env[indirect];
    if (!file) return text;
    if (text !== undefined) fail(variable, `${indirect} is set too; remove one of them`);
    let contents: string;
    try {
      contents = readTextFile(file, MAX_FILE_BYTES).trim();
    } catch (error) {
      // The path is not printed, because it may be the secret itself.
      return fail(indirect, (error as FileFaultsError).faults[0]!.message.replaceAll(file, '…'));
    }
    return contents || fail(indirect, 'the file is empty; write the value into it');
  }
}

function variableOf(path: Path): string {
  return ['orrery', ...path].join('_').replace(/[A-Z]/g, '_$&').toUpperCase();
}

function settingsIn(group: z.ZodObject, parent: readonly string[]): readonly Setting[] {
  return Object.entries<z.core.$ZodType>(group.shape).flatMap(([name, field]) => {
    const [path, type] = [[...parent, name], unwrapped(field)];
    return [{ path, type }, ...(type instanceof z.ZodObject ? settingsIn(type, path) : [])];
  });
}

function unwrapped(type: z.core.$ZodType): z.core.$ZodType {
  if (type instanceof z.ZodOptional || type instanceof z.ZodDefault || type instanceof z.ZodPrefault)
    return unwrapped(type.unwrap());
  return type instanceof z.ZodPipe ? unwrapped(type.in instanceof z.ZodTransform ? type.out : type.in) : type;
}

function isGroup(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Finds or creates the object that holds the setting. */
function groupOf(values: Fields, path: readonly string[]): Fields {
  return path.slice(0, -1).reduce((parent, name, at) => {
    const group = (parent[name] ??= {});
    if (isGroup(group)) return group;
    const remedy = 'use one variable for each field, such as ORRERY_HTTP_LISTEN';
    return fail(
      variableOf(path.slice(0, at + 1)),
      `this short form cannot be combined with ${variableOf(path)}; ${remedy}`,
    );
  }, values);
}

/** A string is taken as it is, so that a cluster can be named `007`. */
function parseValue(variable: string, text: string, type: z.core.$ZodType): unknown {
  if (['string', 'enum'].includes(type._zod.def.type)) return text;
  const items = /^\s*[[{]/.test(text) ? undefined : text.split(/[,\n]/).flatMap((item) => item.trim() || []);
  if (items !== undefined && type instanceof z.ZodArray) return items;
  if (items === undefined || !(type instanceof z.ZodRecord)) return valueOf(variable, parseSource(variable, text));
  const pairs = items.map(
    (item) =>
      /^(.+?)\s*=\s*(.*)$/.exec(item)?.slice(1) ?? fail(variable, 'expected NAME=VALUE pairs, separated by commas'),
  );
  const map = Object.fromEntries(pairs) as Fields;
  return Object.keys(map).length === pairs.length ? map : fail(variable, 'a name appears twice; remove one of them');
}

function fail(variable: string, message: string): never {
  throw new FileFaultsError([{ file: variable, ...WHOLE_FILE, field: '', message }]);
}
