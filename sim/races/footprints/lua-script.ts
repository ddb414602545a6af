// Finds the Redis commands that a Lua script may run, from its syntax tree. The declared keys are not enough, because a
// script can use any other key.
//
// The rule: every `redis.call` in the script counts, whichever branch it is in. An argument is known if it is a literal, an
// element of KEYS or ARGV, or a variable that only ever holds those. So with the keys `a` and `b`,
//
//   for _, key in ipairs(KEYS) do redis.call('set', key, 'v' .. ARGV[1]) end
//
// runs SET on `a` or `b`, with an unknown value. Variables of the same name count as one, which can only add values.
import lua from 'luaparse';
import { append, firstOf } from '../../../runtime/collections/lists.js';

/** The possible values of an expression. Undefined stands for any value. */
export type Values = readonly string[] | undefined;

export interface ScriptCall {
  /** The variable through which `redis.call` is called, as after `local rcall = redis.call`. */
  readonly alias: string | undefined;
  /** The name of the command, and its arguments. */
  readonly words: readonly Values[];
}

/** A script may use these globals. They cannot reach Redis, and cannot change KEYS or ARGV unless they get them as arguments. */
const HARMLESS_GLOBALS = new Set([
  ...['assert', 'error', 'ipairs', 'next', 'pairs', 'pcall', 'select', 'tonumber', 'tostring', 'type', 'unpack'],
  ...['bit', 'cjson', 'cmsgpack', 'math', 'string', 'struct', 'table'],
]);
const API_NAMES = ['redis', 'server'];
const INPUT_NAMES = ['KEYS', 'ARGV'];
/** Lua turns such a number back into the same string. */
const PLAIN_INTEGER = /^(0|-?[1-9]\d{0,13})$/;

export class LuaScript {
  /** Whether `calls` finds all commands. It may not if the script changes KEYS, or passes `redis.call` around, for example. */
  readonly isUnderstood: boolean;
  /** Every expression that is assigned to each name. Undefined is a value from elsewhere, such as a parameter or `self`. */
  private readonly assigned = new Map<string, (lua.Expression | undefined)[]>([['self', [undefined]]]);
  /** The variables that hold `redis.call` or `redis.pcall`. */
  private readonly aliases = new Set<string>();
  private readonly redisCalls: readonly lua.CallExpression[];

  /** Takes the source as a Latin-1 string. Returns undefined if it cannot be parsed. */
  static parse(source: string): LuaScript | undefined {
    const nodes: lua.Node[] = [];
    const onCreateNode = (node: lua.Node): void => void nodes.push(node);
    try {
      lua.parse(source, { luaVersion: '5.1', encodingMode: 'pseudo-latin1', scope: true, onCreateNode });
    } catch {
      return undefined;
    }
    return new LuaScript(nodes);
  }

  private constructor(nodes: readonly lua.Node[]) {
    for (const node of nodes) this.noteAssignments(node);
    this.redisCalls = nodes
      .filter((node) => node.type === 'CallExpression')
      .filter(({ base }) => isRedisCall(base) || isNamed(base, [...this.aliases]));

    // Every use of `redis`, an alias, KEYS or ARGV must be one that `calls` can follow. Assigning to one never is.
    const targets = new Set<lua.Node>(
      nodes.flatMap((node) => (node.type === 'AssignmentStatement' ? node.variables : [])),
    );
    const followed = new Set(nodes.filter((node) => !targets.has(node)).flatMap((node) => this.followedUsesIn(node)));
    const watchedNames = [...API_NAMES, ...INPUT_NAMES, ...this.aliases];
    this.isUnderstood = nodes.filter(isVariable).every((variable) => {
      const { name, isLocal } = variable;
      return watchedNames.includes(name) ? followed.has(variable) : isLocal || HARMLESS_GLOBALS.has(name);
    });
  }

  /** The commands that the script may run with these KEYS and ARGV. */
  calls(keys: readonly string[], args: readonly string[]): readonly ScriptCall[] {
    const variables = new Map<string, Values>();
    const valuesOf = (node: lua.Expression | undefined): Values => {
      if (node?.type === 'StringLiteral') return [node.value];
      if (node?.type === 'NumericLiteral') return asIntegers([String(node.value)]);
      if (node?.type === 'IndexExpression' && isNamed(node.base, INPUT_NAMES))
        return elementsOf(isNamed(node.base, ['KEYS']) ? keys : args, node.index);
      if (this.callsBuiltIn(node, 'tostring')) return valuesOf(node.arguments[0]);
      if (this.callsBuiltIn(node, 'tonumber') && node.arguments.length === 1)
        return asIntegers(valuesOf(node.arguments[0]));
      return node?.type === 'Identifier' ? valuesOfVariable(node.name) : undefined;
    };
    const valuesOfVariable = (name: string): Values => {
      if (variables.has(name)) return variables.get(name);
      // A variable that depends on itself finds this entry, and is unknown.
      variables.set(name, undefined);
      const all = (this.assigned.get(name) ?? [undefined]).flatMap(valuesOf);
      if (all.every((value) => value !== undefined)) variables.set(name, [...new Set(all)]);
      return variables.get(name);
    };
    return this.redisCalls.map(({ base, arguments: given }) => {
      // If the last argument may expand to several, add two unknown ones. That is enough to stand for a further key or field.
      const further = this.mayBeSeveral(given.at(-1)) ? [undefined, undefined] : [];
      return { alias: base.type === 'Identifier' ? base.name : undefined, words: [...given.map(valuesOf), ...further] };
    });
  }

  /** Adds the variables that this node declares or assigns to `assigned` and `aliases`. */
  private noteAssignments(node: lua.Node): void {
    const assign = (target: lua.Node | null, value: lua.Expression | undefined): void => {
      if (target?.type !== 'Identifier') return;
      append(this.assigned, target.name, value);
      if (isRedisCall(value)) this.aliases.add(target.name);
    };
    if (node.type === 'LocalStatement' || node.type === 'AssignmentStatement')
      for (const [index, target] of node.variables.entries()) assign(target, node.init[index]);
    if (node.type === 'FunctionDeclaration')
      for (const target of [node.identifier, ...node.parameters]) assign(target, undefined);
    if (node.type === 'ForNumericStatement') assign(node.variable, undefined);
    if (node.type === 'ForGenericStatement') {
      // In `for i, key in ipairs(KEYS)`, `key` is `KEYS[i]`.
      const base = this.iteratedBy(node);
      const element = base && ({ type: 'IndexExpression', base, index: firstOf(node.variables) } as const);
      for (const [index, target] of node.variables.entries()) assign(target, index === 1 ? element : undefined);
    }
  }

  /** The parts of a node in which `redis`, an alias, KEYS or ARGV may stand without hiding a command. */
  private followedUsesIn(node: lua.Node): readonly (lua.Node | undefined)[] {
    switch (node.type) {
      case 'IndexExpression':
        return isNamed(node.base, INPUT_NAMES) ? [node.base] : [];
      case 'UnaryExpression':
        return [node.argument];
      case 'ForGenericStatement':
        return [this.iteratedBy(node)];
      case 'MemberExpression':
        return isNamed(node.base, API_NAMES) && !isNamed(node.identifier, ['call', 'pcall']) ? [node.base] : [];
      case 'LocalStatement':
        return node.init.flatMap((value, index) => (isRedisCall(value) ? [value.base, node.variables[index]] : []));
      case 'CallExpression':
        if (this.callsBuiltIn(node, 'unpack') && isNamed(node.arguments[0], INPUT_NAMES)) return [node.arguments[0]];
        return [isRedisCall(node.base) ? node.base.base : node.base];
      default:
        return [];
    }
  }

  /** KEYS or ARGV, if a loop goes over its elements. */
  private iteratedBy({ iterators }: lua.ForGenericStatement): lua.Expression | undefined {
    const [iterator] = iterators;
    if (iterators.length > 1 || !this.callsBuiltIn(iterator, 'ipairs', 'pairs')) return undefined;
    return isNamed(iterator.arguments[0], INPUT_NAMES) ? iterator.arguments[0] : undefined;
  }

  /** As the last argument, `...` or a call such as `unpack(KEYS)` can stand for any number of arguments. */
  private mayBeSeveral(node: lua.Expression | undefined): boolean {
    if (node === undefined || this.callsBuiltIn(node, 'tonumber', 'tostring')) return false;
    return ['VarargLiteral', 'CallExpression', 'StringCallExpression', 'TableCallExpression'].includes(node.type);
  }

  private callsBuiltIn(node: lua.Node | undefined, ...names: string[]): node is BuiltInCall {
    if (node?.type !== 'CallExpression' || node.base.type !== 'Identifier') return false;
    return names.includes(node.base.name) && !this.assigned.has(node.base.name);
  }
}

type BuiltInCall = lua.CallExpression & { readonly base: lua.Identifier };

function isNamed(node: lua.Node | undefined, names: readonly string[]): boolean {
  return node?.type === 'Identifier' && names.includes(node.name);
}

/** The parser sets `isLocal` on variables, and not on the names of fields. */
function isVariable(node: lua.Node): node is lua.Identifier & { readonly isLocal: boolean } {
  return node.type === 'Identifier' && 'isLocal' in node;
}

/** Whether it is the function `redis.call` or `redis.pcall`. */
function isRedisCall(node: lua.Node | undefined): node is lua.MemberExpression & { readonly indexer: '.' } {
  if (node?.type !== 'MemberExpression' || node.indexer !== '.') return false;
  return isNamed(node.base, API_NAMES) && isNamed(node.identifier, ['call', 'pcall']);
}

/** The possible values of `KEYS[index]` or `ARGV[index]`. An index that is not a literal may mean any element. */
function elementsOf(list: readonly string[], index: lua.Expression): Values {
  if (index.type !== 'NumericLiteral') return list;
  const element = list[index.value - 1];
  return element === undefined ? undefined : [element];
}

function asIntegers(values: Values): Values {
  return values?.every((value) => PLAIN_INTEGER.test(value)) ? values : undefined;
}
