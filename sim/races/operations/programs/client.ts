// Runs inside a simulated process. Loads a test file, runs the setup of one of its tests, and then operations on command.

import { inspect, types } from 'node:util';
import { loadDefinition } from '../../../process/inline-client/test-api.js';
import { observe } from '../../../process/observe.js';
import type { OperationsDefinition } from '../definition.js';
import type { Command, Result } from './protocol.js';
import { RETRY_STATUSES } from './retry-statuses.js';
import { currentReplica } from './routing.js';
import { currentStatuses } from './statuses.js';

/** How an operation ended: the part of its `Result` that comes from the returned value or the error. */
type Ending = Omit<Result, 'type' | 'operation' | 'slot'>;

const REASON_LENGTH_MAX = 200;

/** @param statuses The HTTP statuses that the operation has received. */
async function endingOf(returned: unknown, statuses: readonly number[]): Promise<Ending> {
  // `() => expect(…).toBe(…)` returns the assertion, which throws when an unknown property is read.
  if ('__flags' in Object(returned)) return endingOf(undefined, statuses);
  if (returned === undefined && statuses.length > 1) return endingOfRequests(statuses);
  // An operation that returns nothing still has a response.
  const status = returned === undefined ? statuses[0] : statusOf(returned);
  if (status === undefined) return { isRefused: false, value: jsonOf(returned) };
  // An unread body would keep its connection busy.
  const body = returned instanceof Response && !returned.bodyUsed ? await returned.text() : '';
  if (status >= 400) return { status, isRefused: true, reason: body.slice(0, REASON_LENGTH_MAX) };
  // A library's response has headers. Any other object, such as `{ status, body }`, was made to be compared.
  const isOwnValue = returned !== undefined && !('headers' in Object(returned));
  return { status, isRefused: false, reason: '', ...(isOwnValue && { value: jsonOf(returned) }) };
}

/** The ending of an operation that sends several requests and returns nothing. An error status may be expected, so it is no refusal. */
function endingOfRequests(all: readonly number[]): Ending {
  const sorted = [...new Set(all)].sort((a, b) => a - b);
  const [statuses, errors] = [sorted.filter((status) => status < 400), sorted.filter((status) => status >= 400)];
  const errorStatus = errors.findLast((status) => status >= 500 || RETRY_STATUSES.has(status));
  // `raceProblem` takes a value with `errors` for a refusal, if no serial order returns it.
  const value = JSON.stringify({ statuses, errors });
  return { isRefused: false, value, ...(errorStatus && { errorStatus }) };
}

/** The ending of an operation that threw. */
function refusalOf(error: unknown): Ending {
  const { response, cause, name, matcherResult } = Object(error) as Record<string, unknown>;
  const status = statusOf(response) ?? statusOf(error);
  const reason =
    (error instanceof Error ? error.message : inspect(error)) + (cause instanceof Error ? ` (${cause.message})` : '');
  // An operation that reads a field of an undefined state throws a TypeError. Unlike that of `fetch`, it has no cause.
  const mayLackState = error instanceof TypeError && cause === undefined && state === undefined;
  const hint = mayLackState ? ' (setup returned nothing)' : '';
  // The errors of `node:assert` and of vitest's own matchers have this name. Jest's have a `matcherResult`.
  const isAssertion = name === 'AssertionError' || matcherResult !== undefined || isFromCustomMatcher(error);
  return {
    isRefused: true,
    reason: reason.slice(0, REASON_LENGTH_MAX) + hint,
    ...(status && { status }),
    ...(isAssertion && { isAssertion }),
  };
}

/** The matchers of `expect.extend` throw an error of a class that vitest does not export. */
function isFromCustomMatcher(error: unknown): boolean {
  return error instanceof Error && error.constructor.name === 'JestExtendError';
}

/** Knows the responses of fetch, node:http and the usual client libraries. */
function statusOf(value: unknown): number | undefined {
  const { statusCode, status = statusCode } = Object(value) as Record<string, unknown>;
  return typeof status === 'number' && status >= 100 && status < 600 ? status : undefined;
}

/** Plain JSON would drop the contents of a map or set. A value that has no JSON, such as a cycle, counts by its description. */
function jsonOf(value: unknown): string {
  const withCollections = (_key: string, item: unknown): unknown => {
    if (types.isMap(item))
      return Object.fromEntries([...item].map(([key, inner]) => [typeof key === 'string' ? key : jsonOf(key), inner]));
    if (types.isSet(item)) return [...item].map(jsonOf).sort();
    return typeof item === 'bigint' ? String(item) : item;
  };
  try {
    return JSON.stringify(value, withCollections) ?? 'null';
  } catch {
    return JSON.stringify(inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null }));
  }
}

const { setup, operations } = await loadDefinition<OperationsDefinition>();
const state = await setup?.();

async function run(operation: OperationsDefinition['operations'][string]): Promise<Ending> {
  const byPath = new Map<string, number>();
  const call = (): unknown => (typeof operation === 'function' ? operation(state) : operation.run(state));
  const returned: unknown = await currentStatuses.run(byPath, call);
  const statuses = [...byPath.values()];
  const ending = await endingOf(returned, statuses);
  const errorStatus = ending.isRefused || statuses.some((status) => status < 400) ? undefined : statuses.at(-1);
  return errorStatus === undefined ? ending : { ...ending, errorStatus };
}

process.on('message', (command: Command) => {
  if ('observe' in command) return observe(command.observe);
  const { operation, slot, replica } = command;
  const definition = Object.hasOwn(operations, operation) ? operations[operation] : undefined;
  if (definition === undefined)
    throw new Error(`the operation ${operation} was missing when the test file was loaded again`);
  void currentReplica
    .run(replica, run, definition)
    .catch(refusalOf)
    .then((ending) => observe<Result>({ type: 'operation-ended', operation, slot, ...ending }));
});
observe({ type: 'setup-ended' });
