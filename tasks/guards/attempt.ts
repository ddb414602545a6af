/** Identifies the attempt that causes a side effect. A handler's context has this shape. */
export interface GuardedAttempt {
  readonly idempotencyKey: string;
  readonly fencingToken: number;
}

const KEY_LENGTH = 1_024;

/** Request headers, from `node:http` or from `fetch`. */
export type RequestHeaders =
  | Readonly<Record<string, string | readonly string[] | undefined>>
  | { get(name: string): string | null };

/**
 * Reads the idempotency key and fencing token from the headers of an HTTP task's request. Returns undefined if they are
 * missing or invalid. Anyone can send these headers, so the server must authenticate the caller separately.
 */
export function attemptOfRequest(headers: RequestHeaders): GuardedAttempt | undefined {
  const [key, token] = ['idempotency-key', 'orrery-fencing-token'].map((name): unknown =>
    typeof headers.get === 'function' ? headers.get(name) : Reflect.get(headers, name),
  );
  if (typeof key !== 'string' || typeof token !== 'string' || !/^\d+$/.test(token)) return undefined;
  const attempt = { idempotencyKey: key, fencingToken: Number(token) };
  return isKey(key) && isToken(attempt.fencingToken) ? attempt : undefined;
}

/** Validates the idempotency key. Without a key, either every run or no run would count as a duplicate. */
export function keyOf({ idempotencyKey }: Pick<GuardedAttempt, 'idempotencyKey'>): string {
  if (isKey(idempotencyKey)) return idempotencyKey;
  throw new TypeError(`idempotencyKey: must be a string of 1 to ${KEY_LENGTH} characters; pass the handler's context`);
}

export function tokenOf({ fencingToken }: Pick<GuardedAttempt, 'fencingToken'>): number {
  if (isToken(fencingToken)) return fencingToken;
  throw new TypeError("fencingToken: must be a non-negative whole number; pass the handler's context");
}

function isKey(key: unknown): boolean {
  return typeof key === 'string' && key !== '' && key.length <= KEY_LENGTH;
}

function isToken(token: number): boolean {
  return Number.isSafeInteger(token) && token >= 0;
}
