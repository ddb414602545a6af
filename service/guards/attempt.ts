/** What tells a guard whose effect it is. The context of a handler is one. */
export interface GuardedAttempt {
  readonly idempotencyKey: string;
  readonly fencingToken: number;
}

const KEY_LENGTH = 1_024;

/** The headers of a request as Node has them, or as `fetch` does. */
export type RequestHeaders =
  Readonly<Record<string, string | readonly string[] | undefined>> | { get(name: string): string | null };

/**
 * The attempt that made a request, for the server that gets it; undefined where the headers name none. Anybody can send such
 * headers, so the server must know its caller by other means.
 */
export function attemptOfRequest(headers: RequestHeaders): GuardedAttempt | undefined {
  const [key, token] = ['idempotency-key', 'orrery-fencing-token'].map((name): unknown =>
    typeof headers.get === 'function' ? headers.get(name) : Reflect.get(headers, name),
  );
  if (typeof key !== 'string' || typeof token !== 'string' || !/^\d+$/.test(token)) return undefined;
  const attempt = { idempotencyKey: key, fencingToken: Number(token) };
  return isKey(key) && isToken(attempt.fencingToken) ? attempt : undefined;
}

/** A key that is missing would make all executions one, or none a repetition. */
export function keyOf({ idempotencyKey }: Pick<GuardedAttempt, 'idempotencyKey'>): string {
  if (isKey(idempotencyKey)) return idempotencyKey;
  throw new TypeError(`idempotencyKey: is no text of 1 to ${KEY_LENGTH} characters; give the context of the handler`);
}

export function tokenOf({ fencingToken }: Pick<GuardedAttempt, 'fencingToken'>): number {
  if (isToken(fencingToken)) return fencingToken;
  throw new TypeError('fencingToken: is no whole number from 0 on; give the context of the handler');
}

function isKey(key: unknown): boolean {
  return typeof key === 'string' && key !== '' && key.length <= KEY_LENGTH;
}

function isToken(token: number): boolean {
  return Number.isSafeInteger(token) && token >= 0;
}
