// The options of a `simulateServers` test with `operations`, and their validation.
import { validateOptionNames } from '../../../runtime/parsing/did-you-mean.js';
import type { ServersDefinition } from '../../process/inline-client/servers-scenario.js';
import { isRecord } from '../../database/init-steps.js';

/** The options of `simulateServers` that find races without assertions. */
export interface OperationsDefinition<State = unknown> extends Pick<ServersDefinition, 'servers'> {
  /** Creates the data from which every trial starts. Each operation gets its result. */
  readonly setup?: () => State | PromiseLike<State>;
  /** Requests by name. Each pair runs concurrently, and must have the outcome of one of its serial orders. */
  readonly operations: Readonly<
    Record<
      string,
      | ((state: State) => unknown)
      | {
          readonly run: (state: State) => unknown;
          /** It is interrupted even without `faults`, and must then make all of its writes or none. Default false. */
          readonly atomic?: boolean;
          /** When it is repeated, it must have its effect once. Default false. */
          readonly idempotent?: boolean;
        }
    >
  >;
  /** Findings, tables, columns and keys to ignore, such as `pay + refund: responses`, `users.seen_at` or `rate:*`. Default: none. */
  readonly accept?: readonly string[];
  /** With `{}`, each operation is also interrupted at each of its writes, and gets late replies from other servers. Default `'none'`. */
  readonly faults?: 'none' | Readonly<Record<string, never>>;
  /** How long background work may go on after a response, in simulated ms. Default 10,000. */
  readonly healMs?: number;
}

export interface Operation {
  readonly name: string;
  readonly atomic?: boolean;
  readonly idempotent?: boolean;
}

const OPTIONS = ['servers', 'setup', 'operations', 'accept', 'faults', 'healMs', 'timeoutMs', 'out'];
const OPERATIONS_MAX = 100;
const HEAL_MS_MAX = 3_600_000;
const EXAMPLE = "() => fetch('http://api:3000/orders', { method: 'POST' })";

/** @throws TypeError if an option other than `servers` is invalid. */
export function readOperations(definition: OperationsDefinition): readonly Operation[] {
  const { setup, operations, accept = [], faults = 'none', healMs = 1 } = definition;
  const entries = isRecord(operations) ? Object.entries(operations) : [];
  const isCountValid = entries.length > 0 && entries.length <= OPERATIONS_MAX;
  expect(isCountValid, 'operations', `1 to ${OPERATIONS_MAX} functions by name, such as { order: ${EXAMPLE} }`);
  const unknown = validateOptionNames(definition, OPTIONS);
  if (unknown !== undefined) throw new TypeError(`simulateServers with operations: ${unknown}`);
  expect(setup === undefined || typeof setup === 'function', 'setup', 'a function, such as async () => { … }');
  const isList = Array.isArray(accept) && accept.every((entry) => typeof entry === 'string' && entry !== '');
  expect(isList, 'accept', "a list of names, such as ['audit_log', 'pay + refund']");
  const isEmpty = isRecord(faults) && Object.keys(faults).length === 0;
  expect(faults === 'none' || isEmpty, 'faults', "{} or 'none', because operations get no random faults");
  expect(Number.isInteger(healMs) && healMs > 0 && healMs <= HEAL_MS_MAX, 'healMs', `1 to ${HEAL_MS_MAX} ms`);
  return entries.map(([name, given]) => {
    const place = `operations.${name}`;
    const options = typeof given === 'function' ? { run: given } : given;
    expect(typeof options?.run === 'function', place, `a function, such as ${EXAMPLE}, or an object with one as run`);
    const problem = validateOptionNames(options, ['run', 'atomic', 'idempotent']);
    if (problem !== undefined) throw new TypeError(`${place}.${problem}`);
    const { atomic = false, idempotent = false } = options;
    for (const [option, value] of Object.entries({ atomic, idempotent }))
      expect(typeof value === 'boolean', `${place}.${option}`, 'true or false');
    return { name, atomic, idempotent };
  });
}

function expect(isValid: boolean, option: string, expected: string): void {
  if (!isValid) throw new TypeError(`${option}: expected ${expected}`);
}
