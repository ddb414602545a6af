import type { Operation, ProcessName } from '../../histories/index.js';
import { textOf, type Model } from '../model.js';
import { withShortcuts } from './shortcuts.js';
import { classByResult, validateName } from './values.js';

interface Mutex {
  readonly holder: ProcessName | null;
  /** The highest token issued so far. */
  readonly token: number;
  /** The highest token that the guarded resource has seen. */
  readonly used: number;
}

/** Lower than every token, so that the first token may be 0. */
const NO_TOKEN = -1;
const FUNCTIONS = ['acquire', 'release', 'use'] as const;

/**
 * A model of locks with fencing tokens, one per key. `acquire` returns a token, or nil if the lock has no tokens, and
 * `release` frees the lock. `use(token)` writes to the guarded resource, which rejects tokens lower than the highest it
 * has seen. Tokens must increase from one holder to the next.
 *
 * The result false is a rejection: the lock was taken, the caller did not hold it, or the token was stale.
 */
export function mutex(): Model<Mutex> {
  return withShortcuts<Mutex>({
    name: 'mutex',
    initial: () => ({ holder: null, token: NO_TOKEN, used: NO_TOKEN }),
    step: stepMutex,
    stateKey: ({ holder, token, used }) => `${token} ${used} ${typeof holder} ${holder}`,
    partition: ({ key }) => key,
    classOf: (operation) => `${typeof operation.process} ${operation.process} ${classByResult(operation)}`,
    isRead: ({ result }) => result === false,
    fault: (operation) => validateName(operation, FUNCTIONS) ?? validateMutexOperation(operation),
    describeState: describeMutex,
  });
}

function stepMutex(state: Mutex, operation: Operation): Mutex | undefined {
  const isRefused = operation.result === false;
  switch (operation.f) {
    case 'acquire':
      if (isRefused) return state.holder === null ? undefined : state;
      return acquired(state, operation);
    case 'release':
      if (isRefused) return state.holder === operation.process ? undefined : state;
      return state.holder === operation.process ? { ...state, holder: null } : undefined;
    case 'use': {
      const token = Number(operation.argument);
      if (isRefused) return token < state.used ? state : undefined;
      return token < state.used ? undefined : { ...state, used: token };
    }
    default:
      return undefined;
  }
}

function acquired(state: Mutex, { process, result }: Operation): Mutex | undefined {
  if (state.holder !== null) return undefined;
  if (typeof result !== 'number') return { ...state, holder: process };
  return result > state.token ? { ...state, holder: process, token: result } : undefined;
}

function validateMutexOperation({ f, argument, result }: Operation): string | undefined {
  if (f === 'use' && typeof argument !== 'number') return `use takes a numeric token, got ${textOf(argument)}`;
  const isValidResult = result === undefined || result === null || result === false || typeof result === 'number';
  return f !== 'acquire' || isValidResult
    ? undefined
    : `acquire must return a numeric token, nil or false, got ${textOf(result)}`;
}

function describeMutex({ holder, token, used }: Mutex): string {
  const held = holder === null ? 'free' : `held by process ${holder}`;
  const tokens = token === NO_TOKEN ? '' : `, token ${token} issued`;
  return `${held}${tokens}${used === NO_TOKEN ? '' : `, token ${used} used`}`;
}
