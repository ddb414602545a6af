// Node strips types without checking them, and the runtime would silently ignore a field whose name is misspelt.
import { nearest, validateOptionNames } from '../parsing/did-you-mean.js';
import { findTooLarge } from '../schema/expansion.js';
import { isAddress, LONGEST_ADDRESS, type NodeId } from './address.js';

const SPEC_FIELDS = Object.freeze(['name', 'definition', 'params', 'deployedParams', 'supervision']);
const FUNCTIONS = Object.freeze(['init', 'recover', 'migrate', 'start']);
const FIELDS = Object.freeze([...FUNCTIONS, 'version', 'on', 'signals', 'mailbox', 'supervises']);
const SIGNALS = Object.freeze(['terminated', 'askTimedOut', 'workDone', 'durable', 'stopping']);
const OVERFLOWS = Object.freeze(['drop-newest', 'drop-oldest', 'fail']);
const STRATEGIES = Object.freeze(['restart', 'one-for-all', 'stop', 'escalate']);

type Fields = Readonly<Record<string, unknown>>;

interface DeclaredMessages {
  readonly name: string;
  readonly types: ReadonlySet<string>;
}

/** The fields of an `ActorSpec` that are checked. */
interface RootActor {
  readonly name: string;
  readonly params: unknown;
  readonly supervision?: unknown;
}

/** Validates a node's root actors. Returns an error message, or undefined if they are valid. */
export function validateActors(node: NodeId, specs: readonly RootActor[]): string | undefined {
  const names = new Set<string>();
  for (const spec of specs) {
    const { name, params, supervision } = spec;
    if (!isAddress(`${node}/${name}`)) {
      return `actor ${JSON.stringify(name)} of ${node}: the name must not be empty, and the address must have at most ${LONGEST_ADDRESS} characters`;
    }
    if (names.has(name))
      return `${node} has two actors named ${name}; rename one. raftMember() and raftClient() take the name as their third argument`;
    names.add(name);
    const tooLarge = findTooLarge(params);
    const problem =
      validateOptionNames(spec, SPEC_FIELDS) ??
      validateSupervision('supervision', supervision) ??
      (tooLarge === undefined ? findLossyValue(params, 'params') : `params: ${tooLarge}`);
    if (problem !== undefined) return `actor ${node}/${name}: ${problem}`;
  }
  return undefined;
}

/** Finds the first value that would lose its contents when copied as plain data. Examples are Map, Set and Date. */
function findLossyValue(value: unknown, path: string, depthLeft = 64): string | undefined {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || depthLeft === 0) return undefined;
  const fields = Object.entries(value);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (fields.length === 0 && !Array.isArray(value) && prototype !== Object.prototype && prototype !== null) {
    return `${path}: ${value.constructor.name} is not plain data; use an array or a plain object`;
  }
  for (const [key, field] of fields) {
    const hollow = findLossyValue(field, `${path}.${key}`, depthLeft - 1);
    if (hollow !== undefined) return hollow;
  }
  return undefined;
}

/** Validates the second argument of `actor`. Returns an error message, or undefined. */
export function validateDefinition(declared: DeclaredMessages, definition: object): string | undefined {
  // A definition may be spread from another actor, which has these two fields.
  const { messages: _messages, at: _at, ...fields } = definition as Fields;
  const { init, on, signals = {}, mailbox, supervises } = fields;
  const unknown = validateOptionNames(fields, FIELDS);
  if (unknown !== undefined) return unknown;
  if (init === undefined) return 'init must be a function that returns the first state';
  if (!isObject(on)) return 'on must be an object with a handler for each message type';
  if (!isObject(signals)) return 'signals must be an object of handlers';
  return (
    validateFunctions(fields, FUNCTIONS) ??
    within('on', validateHandled(declared, on) ?? validateFunctions(on, Object.keys(on))) ??
    within('signals', validateOptionNames(signals, SIGNALS) ?? validateFunctions(signals, SIGNALS)) ??
    validateSettings('mailbox', mailbox, ['overflow', 'capacity'], OVERFLOWS) ??
    validateSupervision('supervises', supervises)
  );
}

function validateSupervision(path: string, supervision: unknown): string | undefined {
  return validateSettings(path, supervision, ['strategy', 'maxRestarts', 'withinMs'], STRATEGIES);
}

/** The setting that comes first in `names` must be one of `choices`. */
function validateSettings(
  path: string,
  settings: unknown,
  names: readonly [string, ...string[]],
  choices: readonly unknown[],
): string | undefined {
  if (settings === undefined) return undefined;
  if (!isObject(settings)) return `${path} must be an object with ${names.join(', ')}`;
  const choice = settings[names[0]];
  if (choice === undefined || choices.includes(choice)) return within(path, validateOptionNames(settings, names));
  return `${path}.${names[0]} must be one of ${choices.join(', ')}, got ${JSON.stringify(choice)}`;
}

function validateHandled({ name, types }: DeclaredMessages, on: Fields): string | undefined {
  const type = Object.keys(on).find((handled) => !types.has(handled) && on[handled] !== undefined);
  if (type === undefined) return undefined;
  if (SIGNALS.includes(type)) return `${type}: this is a signal; move it to signals`;
  const meant = nearest(type, [...types]);
  const remedy = meant === undefined ? 'declare it in messages(), or delete the handler' : `did you mean "${meant}"?`;
  return `${type}: ${name} has no such message; ${remedy}`;
}

function validateFunctions(fields: Fields, names: readonly string[]): string | undefined {
  const name = names.find((field) => fields[field] !== undefined && typeof fields[field] !== 'function');
  return name === undefined ? undefined : `${name} must be a function`;
}

function within(path: string, problem: string | undefined): string | undefined {
  return problem === undefined ? undefined : `${path}.${problem}`;
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}
