const BACKOFF_MS = 100;
const BACKOFF_MS_MAX = 2_000;

/** Chooses the address that a client sends its requests to. The client keeps one address until a request fails. */
export interface Failover {
  readonly addresses: number;
  /** The index of the address in use. */
  current: number;
  /** The number of consecutive failures. Reset it to 0 after a success. */
  failures: number;
  /** For each address, the time before which it has asked not to be used (monotonic). */
  readonly notBeforeMs: number[];
}

/** Starts at a random address, which spreads clients over the members. `random` is in [0, 1). */
export function newFailover(addresses: number, random: number): Failover {
  return {
    addresses,
    current: Math.floor(random * addresses),
    failures: 0,
    notBeforeMs: Array<number>(addresses).fill(-Infinity),
  };
}

/**
 * Moves to the next address after a failure, and returns the backoff in milliseconds. Every address is tried once
 * without a delay. After that, the backoff doubles up to 2 s, with jitter. `random` is in [0, 1).
 */
export function failOver(failover: Failover, random: number): number {
  failover.current = (failover.current + 1) % failover.addresses;
  const retries = ++failover.failures - Math.max(2, failover.addresses);
  if (retries < 0) return 0;
  return Math.ceil((Math.min(BACKOFF_MS << Math.min(retries, 8), BACKOFF_MS_MAX) * (1 + random)) / 2);
}

/** Skips the addresses that have sent `Retry-After`. Returns how long to wait if all of them have. */
export function skipBusyAddresses(failover: Failover, nowMs: number): number {
  const { notBeforeMs, addresses } = failover;
  const firstMs = Math.max(nowMs, Math.min(...notBeforeMs));
  while (notBeforeMs[failover.current]! > firstMs) failover.current = (failover.current + 1) % addresses;
  return Math.ceil(firstMs - nowMs);
}
