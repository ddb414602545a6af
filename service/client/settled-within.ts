import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';

/** Resolves with the promise's value, or with undefined if the promise rejects or takes longer than `timeoutMs`. */
export function settledWithin<T>(promise: Promise<T>, timeoutMs: number): Promise<T | undefined> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(undefined), timeoutMs);
    void promise.then(resolve, () => resolve(undefined)).finally(() => clearTimeout(timer));
  });
}
