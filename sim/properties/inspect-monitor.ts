import { nearest } from '../../runtime/parsing/did-you-mean.js';
import type { EndOfRun, Monitor } from './property.js';
import type { Usage } from './usage.js';

const METHODS = Object.freeze(['observe', 'follow', 'end']);
const MEMBERS = Object.freeze([...METHODS, 'watches', 'isTripwire', 'culprit', 'checkedCount', 'exemptionCounts']);

/**
 * Records structural mistakes in a monitor or `Lookout`, such as a misspelt method. `made` may come from untyped
 * JavaScript, so it can be any value.
 */
export function inspectShape(usage: Usage, property: string, made: unknown): void {
  for (const [fact, text] of findShapeMistakes(made)) usage.addFact(property, fact, text);
}

type Mistake = readonly ['mistake' | 'suspicion', string];

function findShapeMistakes(made: unknown): readonly Mistake[] {
  // A property can return undefined to opt out of a run, for example if the cluster is too small. That is not a
  // mistake. If it opts out of every run, the hunt reports that it checked nothing.
  if (made === undefined) return [];
  const members = Object(made) as Readonly<Record<string, unknown>>;
  const hasMethod = METHODS.some((name) => members[name] !== undefined);
  const kind = describeNonMonitor(made);
  if (!hasMethod && kind !== undefined) {
    return [['mistake', `returns ${kind}, so it is never checked. Return an object such as { observe(record) { … } }`]];
  }
  const unknown = [...Object.keys(members), ...methodsOfClass(members)].filter((name) => !MEMBERS.includes(name));
  const absent = MEMBERS.filter((name) => members[name] === undefined);
  return unknown.flatMap((name): readonly Mistake[] => {
    const meant = nearest(
      name,
      absent.filter((member) => fitsMember(members[name], member)),
    );
    // If the object also has a valid method, an unknown function may be a helper, unless nothing refers to it.
    const isNeverCalled = typeof members[name] === 'function' && (!hasMethod || isUnusedMethod(members, name));
    if (meant !== undefined)
      return [
        [
          isNeverCalled ? 'mistake' : 'suspicion',
          `has "${name}", which the simulator ignores. Did you mean "${meant}"?`,
        ],
      ];
    if (!isNeverCalled) return [];
    return [
      ['mistake', `has the method "${name}", which the simulator never calls. The methods are ${METHODS.join(', ')}`],
    ];
  });
}

/**
 * Whether `value` has the right type to be the `Monitor` member named `member`. This avoids false typo warnings about a
 * monitor's own fields: `matches: 0` resembles `watches`, but is not a list of strings.
 */
function fitsMember(value: unknown, member: string): boolean {
  if (member === 'watches') return typeof value === 'string' || (Array.isArray(value) && value.length > 0);
  return typeof value === (member === 'isTripwire' ? 'boolean' : 'function');
}

function describeNonMonitor(made: unknown): string | undefined {
  if ('then' in Object(made)) return 'a promise';
  if (Array.isArray(made)) return 'an array';
  return typeof made === 'object' ? undefined : `a ${typeof made}`;
}

function methodsOfClass(members: object): readonly string[] {
  const prototype = Object.getPrototypeOf(members) as object | null;
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return [];
  return Object.getOwnPropertyNames(prototype).filter(
    (name) => name !== 'constructor' && typeof Object.getOwnPropertyDescriptor(prototype, name)?.value === 'function',
  );
}

/**
 * Whether nothing refers to this method. Only object literals are examined, because other code may call the methods of
 * a class.
 */
function isUnusedMethod(members: Readonly<Record<string, unknown>>, name: string): boolean {
  const callers = Object.keys(members).filter((other) => other !== name && typeof members[other] === 'function');
  return methodsOfClass(members).length === 0 && !callers.some((other) => wordsOf(members[other]).includes(name));
}

function wordsOf(method: unknown): readonly string[] {
  return String(method).split(/[^\p{ID_Continue}$]+/u);
}

/**
 * Matches `type`, `o.type` or `record.observation.type`, but not `o.message.type` or `typeof o.type`. Names may end in
 * digits, which bundlers append.
 */
const FIELD = String.raw`(?<![.\w]|typeof )(?:\w+\.(?:observation\.)?|(?<=[\])!])\.observation\.)?(?<field>type|node|actor)\d*`;
const LITERAL = /["'`]([^"'`$\\\n]+)["'`]/g;
/** Patterns that match `type === 'x'`, `'x' === type` and `['x', 'y'].includes(type)`. */
const COMPARISONS = Object.freeze([
  new RegExp(String.raw`${FIELD}\s*[!=]==?\s*(?<literals>${LITERAL.source})`, 'g'),
  new RegExp(String.raw`(?<literals>${LITERAL.source})\s*[!=]==?\s*${FIELD}(?![.\w[(])`, 'g'),
  new RegExp(String.raw`\[(?<literals>(?:\s*${LITERAL.source},?)+)\s*\]\.includes\(${FIELD}\)`, 'g'),
]);
/** The first parameter of a function: its name, or the pattern that destructures it. */
const PARAMETER = /^(?:\w*\s*\(\s*)?(?:(\w+)\s*(?:\)|=>)|\{([^{}]*)\})/;
const SWITCH_ON_TYPE = /\bswitch\s*\([\w.]*\btype\d*\)/;
const CASE = /\bcase\s*["']([^"'\\\n]+)["']/g;

/**
 * Collects the observation types, node ids and actor paths that a monitor looks for, so that the hunt can warn about
 * typos. A test like `type === 'comitted'` is simply never true, which cannot be detected by running it. The strings
 * are therefore extracted from the function's source text with regular expressions. This is a heuristic, so it only
 * leads to a failure if a string is a typo and no other string matched.
 */
export function inspectReferences(usage: Usage, property: string, make: unknown, monitor: Monitor): void {
  const { watches } = monitor as { readonly watches?: unknown };
  for (const type of watches === undefined ? [] : [watches].flat()) usage.addFact(property, 'watches', String(type));
  if (monitor.isTripwire === true) usage.addFact(property, 'tripwire');
  if (monitor.observe === undefined) return;
  const observe = withPlainAccess(String(monitor.observe));
  if (readsTypeOfRecord(observe)) {
    usage.addFact(property, 'mistake', 'reads "type" of the record, which has none. Use record.observation.type');
  }
  const source = `${withPlainAccess(String(make))}\n${observe}`;
  for (const { groups } of COMPARISONS.flatMap((comparison) => [...source.matchAll(comparison)])) {
    const fact = `compares-${groups!['field'] as 'type' | 'node' | 'actor'}` as const;
    for (const [, value] of groups!['literals']!.matchAll(LITERAL)) usage.addFact(property, fact, value);
  }
  if (!SWITCH_ON_TYPE.test(source)) return;
  for (const [, value] of source.matchAll(CASE)) usage.addFact(property, 'compares-type', value);
}

/** Rewrites `o?.type` and `o['type']` as `o.type`. */
function withPlainAccess(source: string): string {
  return source.replaceAll('?.', '.').replace(/(?<=\w)\.?\[["'](\w+)["']\]/g, '.$1');
}

/** Whether `observe` reads `record.type` by mistake, instead of `record.observation.type`. */
function readsTypeOfRecord(observe: string): boolean {
  const [, name, pattern = ''] = PARAMETER.exec(observe) ?? [];
  if (name === undefined) return /(?:^|,)\s*type\b/.test(pattern);
  // A function that mentions `observation` may have shadowed the parameter with the observation itself, which would
  // make its `.type` correct.
  return !observe.includes('observation') && new RegExp(String.raw`(?<![.\w])${name}\.type\b`).test(observe);
}

/** Wraps an `EndOfRun` to record the nodes and actors that one property looks up. */
export function recordingLookups(usage: Usage, property: string, end: EndOfRun): EndOfRun {
  const record = (actorPath: string, isFound: boolean): void =>
    usage.addFact(property, isFound ? 'finds-actor' : 'asks-actor', actorPath);
  const { query } = end;
  return {
    ...end,
    ...(query && {
      query(...statement: Parameters<typeof query>): unknown {
        usage.addFact(property, 'has-other-input');
        return query(...statement);
      },
    }),
    state(node, actorPath) {
      const state = end.state(node, actorPath);
      if (!end.nodes.includes(node)) usage.addFact(property, 'asks-node', node);
      else if (state !== undefined || end.core.includes(node)) record(actorPath, state !== undefined);
      return state;
    },
    states(actorPath) {
      const states = end.states(actorPath);
      record(actorPath, states.length > 0);
      return states;
    },
  };
}
