import type { Plain } from '../../../../runtime/schema/data.js';
import type { Operation } from '../../histories/index.js';
import { textOf, type Model } from '../model.js';
import { validateName } from './values.js';

interface Lease {
  /** True if the lease was granted, and has not been released or observed to expire. */
  readonly isHeld: boolean;
  /** The highest token issued so far. If `isHeld` is true, this is the holder's token. */
  readonly token: number;
  /** True if the last `acquire` returned an unknown token. `token` is then only a lower bound on the real token. */
  readonly isLowerBound: boolean;
  readonly ttlMs: number;
  /** A lower bound on the current time, derived from the operations linearized so far. */
  readonly nowMs: number;
  /** The earliest time at which the lease can expire. */
  readonly endsMs: number;
}

/** Lower than every token, so that the first token may be 0. */
const NO_TOKEN = -1;
const FUNCTIONS = ['acquire', 'renew', 'release', 'holder'] as const;

/**
 * A model of leases, one per key. `acquire(ttlMs)` returns a token, `renew(token)` and `release(token)` take one, and
 * `holder` returns the current token or nil. The result false is a rejection: another process holds the lease, or the
 * token's lease has ended. Tokens must increase.
 *
 * A lease may expire late but never early. Unless it is released, it lasts at least `ttlMs` from its last grant or
 * renewal. Times come from the history's `timeMs` fields and must be from a single clock. Without them, a lease may
 * expire at any time.
 */
export function lease(): Model<Lease> {
  return {
    name: 'lease',
    initial: () => ({
      isHeld: false,
      token: NO_TOKEN,
      isLowerBound: false,
      ttlMs: 0,
      nowMs: -Infinity,
      endsMs: -Infinity,
    }),
    step: stepLease,
    stateKey: ({ isHeld, token, isLowerBound, ttlMs, nowMs, endsMs }) =>
      `${isHeld} ${token} ${isLowerBound} ${ttlMs} ${nowMs} ${endsMs}`,
    partition: ({ key }) => key,
    fault: (operation) => validateName(operation, FUNCTIONS) ?? validateLeaseOperation(operation),
    describeState: describeLease,
  };
}

function stepLease(before: Lease, operation: Operation): Lease | undefined {
  const { calledMs = -Infinity, returnedMs = Infinity, f, result } = operation;
  const state = { ...before, nowMs: Math.max(before.nowMs, calledMs) };
  if (state.nowMs > returnedMs) return undefined;
  const isRejected = result === false;
  if (f === 'acquire' && isRejected) return state.isHeld ? state : undefined;
  if (f === 'acquire') return granted(state, operation, returnedMs);
  if (f === 'holder') return afterHolderRead(state, result, returnedMs);
  // The rest is `renew` and `release`. If the token certainly held the lease, only expiry explains a rejection.
  const own = ofToken(state, operation.argument);
  if (isRejected) return own === undefined || state.isLowerBound ? state : expired(state, returnedMs);
  if (own === undefined) return undefined;
  return f === 'release' ? { ...own, isHeld: false } : { ...own, endsMs: own.nowMs + own.ttlMs };
}

/** Returns the state in which `token` holds the lease, or undefined if that is impossible. */
function ofToken(state: Lease, token: Plain): Lease | undefined {
  if (!state.isHeld || typeof token !== 'number') return undefined;
  if (token === state.token) return state;
  return state.isLowerBound && token > state.token ? { ...state, token, isLowerBound: false } : undefined;
}

function granted(state: Lease, { argument, result }: Operation, returnedMs: number): Lease | undefined {
  const free = state.isHeld ? expired(state, returnedMs) : state;
  if (free === undefined) return undefined;
  const isLowerBound = typeof result !== 'number';
  const token = isLowerBound ? free.token + 1 : result;
  if (token <= free.token) return undefined;
  const ttlMs = Number(argument);
  return { isHeld: true, token, isLowerBound, ttlMs, nowMs: free.nowMs, endsMs: free.nowMs + ttlMs };
}

function afterHolderRead(state: Lease, result: Operation['result'], returnedMs: number): Lease | undefined {
  if (result === undefined) return state;
  if (result !== null) return ofToken(state, result);
  return state.isHeld ? expired(state, returnedMs) : state;
}

/** Returns the state after the lease expires, or undefined if it cannot have expired by `returnedMs`. */
function expired(state: Lease, returnedMs: number): Lease | undefined {
  if (returnedMs < state.endsMs) return undefined;
  return { ...state, isHeld: false, nowMs: Math.max(state.nowMs, state.endsMs) };
}

function validateLeaseOperation({ f, argument, result }: Operation): string | undefined {
  if (f !== 'holder' && typeof argument !== 'number') {
    return `${f} takes ${f === 'acquire' ? 'a number of milliseconds' : 'a numeric token'}, got ${textOf(argument)}`;
  }
  if (f !== 'acquire' || result === undefined || result === false || typeof result === 'number') return undefined;
  return `acquire must return a numeric token or false, got ${textOf(result)}`;
}

function describeLease({ isHeld, token, endsMs, nowMs }: Lease): string {
  if (!isHeld) return token === NO_TOKEN ? 'never granted' : `free, last token ${token}`;
  const expiry = Number.isFinite(endsMs) ? `, expiring no earlier than ${endsMs} ms` : '';
  const now = Number.isFinite(nowMs) ? ` (now at least ${nowMs} ms)` : '';
  return `held with token ${token}${expiry}${now}`;
}
