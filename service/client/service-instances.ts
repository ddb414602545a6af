import { sleep as wait } from '../../runtime/node/real-time.js';
import { DEFAULT_CHECK, type Registration, type ServiceInstance } from '../../scheduler/requests/index.js';

interface CheckOptions {
  readonly path?: string | undefined;
  readonly everyMs?: number | undefined;
  readonly timeoutMs?: number | undefined;
  readonly failures?: number | undefined;
}

/** Fills in a health check's defaults, if any option is set. The registry rejects a check without a path. */
export function checkOf(options: CheckOptions): Pick<Registration, 'check'> {
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  return given.length === 0 ? {} : { check: { path: '', ...DEFAULT_CHECK, ...Object.fromEntries(given) } };
}

/** Renews a registration three times per TTL. Resolves once `signal` aborts and no renewal is in flight. */
export async function keepRenewing(
  ttlMs: number,
  signal: AbortSignal,
  renew: () => Promise<unknown>,
  failed: (error: Error) => void,
): Promise<void> {
  while (await wait(ttlMs / 3, true, { signal }).catch(() => false)) await renew().catch(failed);
}

interface Listed {
  readonly instances: readonly ServiceInstance[];
  readonly digest: string;
}

/**
 * Yields a service's instances now and after each change, until `signal` aborts. Calls `list` again if it returns
 * undefined.
 */
export async function* watchInstances(
  list: (unlike: string) => Promise<Listed | undefined>,
  signal: AbortSignal,
): AsyncGenerator<readonly ServiceInstance[], void> {
  let digest = '';
  while (!signal.aborted) {
    const listed = await unlessAborted(list(digest), signal);
    if (listed === undefined || listed.digest === digest) continue;
    digest = listed.digest;
    yield listed.instances;
  }
}

function unlessAborted<T>(pending: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const abort = (): void => resolve(undefined);
    signal.addEventListener('abort', abort);
    void pending.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}
